// Package kubetest tests docs/deploy/kubernetes on a real etcd, API server, controller manager and scheduler, with
// the real kubectl and Helm. The test takes the kubelet's place: it runs the pods' commands with their variables,
// volumes and token, but on this machine's programs instead of images. Run it with make test-kubernetes.
package kubetest
