# Runs all tests with their long repetitions, and with seeds that no earlier run is likely to have used.
name: Weekly
on:
  schedule:
    - cron: "17 1 * * 0"
  workflow_dispatch:
    inputs:
      from:
        description: The first seed, to repeat an earlier run
        required: false
permissions:
  contents: read
jobs:
  all:
    uses: ./.github/workflows/system-tests.yml
    with:
      flags: --all --long
      from: ${{ inputs.from || 'random' }}
  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The chart and the image of 1.0.0 come from the history.
          fetch-depth: 0
      - uses: azure/setup-helm@v4
      - uses: helm/kind-action@v1
        with:
          cluster_name: konsul
      - name: Build and load the images
        run: |
          docker build -f deploy/Dockerfile -t localhost/konsul:dev .
          git archive 125db690 | docker build -f deploy/Dockerfile -t localhost/konsul:1.0.0 -
          kind load docker-image --name konsul localhost/konsul:dev localhost/konsul:1.0.0
      - name: Cache the names of pods, which kubeadm turns off
        run: |
          kubectl="kubectl --context kind-konsul --namespace kube-system"
          $kubectl get configmap coredns -o json |
            jq '.data.Corefile |= gsub(" *disable (success|denial) cluster.local\n"; "")' | $kubectl replace -f -
          $kubectl rollout restart deployment/coredns
          $kubectl rollout status deployment/coredns
      - run: scripts/test-kubernetes --context kind-konsul --image localhost/konsul:dev --previous-image localhost/konsul:1.0.0
