// Package kubetest tests docs/deploy/kubernetes in three ways:
//
//   - The quick tests run the Job's scripts under busybox, with a fake kubectl and a fake busbw.
//   - make test-kubernetes has a real control plane, kubectl and Helm. The test takes the kubelet's place: it runs the
//     pods' commands with their variables, volumes and token, but on this machine's programs instead of images.
//   - make test-kubelet adds real kubelets, containerd and the image, with fake GPUs. kubelets.sh confines them.
package kubetest
