# Before running kubectl apply -k . in this directory:
#   1. Create the cluster's secret: openssl rand -hex 32 > key
#   2. Set the image names below. busbw is any image with the binary, e.g. installed from the .deb.
#      kubectl is any image with kubectl, sh, sed and grep, such as alpine/kubectl.
#   3. Set the profile in accept.yaml (see busbw profile list).
#   4. If the cluster has no runtime class nvidia, remove runtimeClassName from workers.yaml.
# To uninstall: kubectl delete -k .
# A Job cannot be changed. Before applying again: kubectl --namespace=busbw delete job busbw-accept
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: busbw
resources: [namespace.yaml, workers.yaml, accept.yaml]
secretGenerator:
  - name: busbw
    files: [key]
configMapGenerator:
  - name: busbw-accept
    files: [helm/scripts/count.sh, helm/scripts/accept.sh, helm/scripts/label.sh]
generatorOptions:
  disableNameSuffixHash: true
images:
  - name: busbw
    newName: busbw
    newTag: latest
  - name: kubectl
    newName: kubectl
    newTag: latest
