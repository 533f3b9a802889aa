name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

# setup-dotnet installs the latest .NET 11 SDK into an empty folder. Among a runner's own SDKs, global.json selects an older one.
jobs:
  # The scripts install Debian packages as root. Ubuntu has Chromium only as a snap.
  linux:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      options: --init --shm-size=1g
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
        env:
          DOTNET_INSTALL_DIR: ${{ runner.temp }}/dotnet
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: linux-results
          path: |
            artifacts/test-results
            artifacts/screenshots

  default-suite:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
        env:
          DOTNET_INSTALL_DIR: ${{ runner.temp }}/dotnet
      - run: dotnet test

  # Builds the Dockerfile, and uses the three nodes of the Compose file through their proxy.
  image:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    env:
      COMPOSE_FILE: packaging/compose.yaml
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - name: Generate the secrets
        run: printf 'PRESENCE_API_KEY=%s\nPRESENCE_TOKEN=%s\n' "$(openssl rand -hex 32)" "$(openssl rand -hex 32)" >> "$GITHUB_ENV"
      - run: docker compose up --build --wait --wait-timeout 180
      - name: Check the cluster, a presence and the store
        run: |
          api() { curl -fsS --retry 10 --retry-all-errors -H "Authorization: Bearer $PRESENCE_API_KEY" "http://127.0.0.1:8080/$1" "${@:2}"; }
          nodes_up() { api api/nodes | jq '[.nodes[] | select(.state == "up")] | length'; }
          for _ in {1..30}; do [ "$(nodes_up)" = 3 ] || sleep 1; done
          test "$(nodes_up)" = 3
          api api/topics/lobby/presences/ann -X PUT --json '{}'
          api api/topics/lobby/count | jq -e '.keys == 1'
          api 'api/bans?key=troll&seconds=60' -X PUT
      - if: failure()
        run: docker compose logs
      - if: always()
        run: docker compose down --volumes

  areas:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "names=$(.ci/long --list | jq -cnR '[inputs]')" >> "$GITHUB_OUTPUT"

  # Network namespaces need a privileged container.
  long:
    needs: areas
    strategy:
      fail-fast: false
      matrix:
        area: ${{ fromJSON(needs.areas.outputs.names) }}
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      options: --init --shm-size=1g --privileged --sysctl net.ipv6.conf.all.disable_ipv6=0
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
        env:
          DOTNET_INSTALL_DIR: ${{ runner.temp }}/dotnet
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/long ${{ matrix.area }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.area }}-results
          path: |
            artifacts/test-results
            artifacts/screenshots

  speed:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
        env:
          DOTNET_INSTALL_DIR: ${{ runner.temp }}/dotnet
      - run: dotnet run -c Release --project PresenceTracker.Benchmarks -- scenarios --against "$(.ci/previous-release)"

  packages:
    if: github.ref_type == 'tag'
    needs: [linux, default-suite, image]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
        env:
          DOTNET_INSTALL_DIR: ${{ runner.temp }}/dotnet
      - name: Check that the tag matches the version
        run: test "$GITHUB_REF_NAME" = "v$(dotnet msbuild PresenceTracker -getProperty:Version)"
      - run: dotnet pack -c Release -o artifacts/packages -p:ContinuousIntegrationBuild=true
      - run: npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" repository.directory=clients/js
        working-directory: clients/js
      - run: npm ci && npm pack --pack-destination ../../artifacts/packages
        working-directory: clients/js
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: artifacts/packages
          if-no-files-found: error
