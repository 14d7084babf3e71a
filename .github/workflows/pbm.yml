# Builds the node with the real Petabridge.Cmd packages, and runs pbm against it. The tests in tests/Pbm.Tests use stubs.
name: Petabridge.Cmd

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  pbm:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - run: dotnet tool install --global pbm --allow-roll-forward
      - run: dotnet build src/Cli -p:WithPetabridgeCmd=true --output artifacts/pbm
      - name: Run pbm against three nodes
        shell: bash
        env:
          DOTNET_ROLL_FORWARD: Major
        run: |
          artifacts/pbm/akkakv dev --data "$RUNNER_TEMP/data" --set petabridge.cmd.host=0.0.0.0 &
          trap 'kill $!' EXIT
          for port in 8081 8082 8083; do
            curl --fail --silent --retry 60 --retry-delay 1 --retry-all-errors "http://127.0.0.1:$port/health/ready"
          done
          pbm 127.0.0.1:9110 cluster show | grep -F 'Count: 3 nodes'
          pbm 127.0.0.1:9110 kv put -k name -v john
          pbm 127.0.0.1:9111 kv get -k name | grep -F john
          pbm 127.0.0.1:9112 kv ring | grep -F n3
          # Every node listens only on loopback, although the setting above asks for all addresses.
          ss --listening --tcp --numeric --no-header '( sport >= :9110 and sport <= :9112 )' | tee "$RUNNER_TEMP/listeners"
          [ "$(grep -cF 127.0.0.1 "$RUNNER_TEMP/listeners")" = 3 ]
      - name: Check that pbm does not bypass enforced logins
        shell: bash
        env:
          DOTNET_ROLL_FORWARD: Major
        run: |
          start() {
            artifacts/pbm/akkakv dev --data "$RUNNER_TEMP/enforced" --nodes 1 --http-port 8181 --remote-port 4181 --redis-port off \
              --set petabridge.cmd.port=9210 "$@" &
            node=$!
            curl --fail --silent --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:8181/health/ready
          }
          stop() { kill "$node"; wait "$node"; }
          sockets() { ss --tcp --numeric --no-header state "$1" '( sport = :9210 )' | wc -l; }
          until_closed() {
            for _ in $(seq 30); do
              [ "$(sockets listening)" = 0 ] && [ "$(sockets established)" = 0 ] && return
              sleep 1
            done
            return 1
          }
          trap 'kill "$node" || true' EXIT

          # Enforcement closes the listener and an open connection, and the node keeps running.
          start
          pbm 127.0.0.1:9210 cluster show
          exec 3<>/dev/tcp/127.0.0.1/9210
          echo 'a long password' | artifacts/pbm/akkakv user init root --server http://127.0.0.1:8181
          until_closed
          exec 3>&-
          curl --fail --silent http://127.0.0.1:8181/health/ready
          grep -F 'Petabridge.Cmd is not served, because' "$RUNNER_TEMP/enforced/dev.log"
          stop

          start
          [ "$(sockets listening)" = 0 ]
          stop

          start --set akkakv.security.allow-pbm=on
          pbm 127.0.0.1:9210 kv ring | grep -F n1

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: docker build --file docker/Dockerfile --build-arg WITH_PETABRIDGE_CMD=true --tag akkakv .
      - run: docker run --rm --entrypoint ls akkakv /app | grep -F Petabridge.Cmd.Host.dll
