# shellcheck shell=bash
# The setup, test runs and report that .ci/run and .ci/long share.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_SKIP_FIRST_TIME_EXPERIENCE=1
# The compiler and the tools spend much of their time in the JIT too. See PresenceTracker.Tests/Suites/Default.runsettings.
export DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=2000 DOTNET_EnableWriteXorExecute=0
# Build servers would outlive this script and keep its output open. The compiler server stays until the end, because tests build programs.
export MSBUILDDISABLENODEREUSE=1
trap 'dotnet build-server shutdown --vbcscompiler >/dev/null 2>&1 || true' EXIT

results=artifacts/test-results
rm -rf "$results" artifacts/screenshots
mkdir -p "$results"

export CI="${CI:-true}"

# Usage: install_missing PROGRAM=PACKAGE...
# Installs the Debian package of each missing program, if the script runs as root.
install_missing() {
  local need missing=()
  for need in "$@"; do command -v "${need%=*}" >/dev/null || missing+=("${need#*=}"); done
  if [ "$CI" = true ] && [ "${#missing[@]}" -gt 0 ] && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
    apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null ||
      echo "Failed to install ${missing[*]}. The tests that need them will fail." >&2
  fi
}

# Most end-to-end tests need no other programs than these.
install_common_programs() {
  install_missing /usr/bin/chromium=chromium /usr/bin/chromium-headless-shell=chromium-headless-shell npm=npm \
    /usr/bin/redis-server=redis-server pg_ctlcluster=postgresql
}

status=0
# Usage: run_suite NAME [ARGUMENTS OF dotnet test]
run_suite() {
  local began=$SECONDS
  echo "Running $1."
  dotnet test "${@:2}" --no-build --logger trx --results-directory "$results/$1" </dev/null || status=$?
  if ! grep -rqs '<UnitTestResult ' "$results/$1"; then
    echo "$1 ran no test." >&2
    status=1
  fi
  echo "$1 took $((SECONDS - began)) s."
}

# Usage: run_serially NAME PROJECT FILTER TIMEOUT
# Prints the result of each test. If one exceeds the timeout, the run ends and names it.
run_serially() {
  run_suite "$1" "$2" --filter "$3" --logger 'console;verbosity=normal' --blame-hang-timeout "$4" --blame-hang-dump-type none
}

# Prints the results of all suites, and exits with their status.
report() {
  # Figures that the tests measured.
  grep -rhoE '\[figure\][^<]*|[^<>]*[0-9] cases in [^<]*|[^<>]* of cases' "$results" 2>/dev/null | awk '!seen[$0]++' || true

  # Failures come last, because CI systems keep the end of a long output. The start of each message says most, so the rest is left to the
  # result files.
  find "$results" -name '*.trx' -exec awk '
      /<UnitTestResult / { failed = /outcome="Failed"/; if (failed) { match($0, /testName="[^"]*"/); print "[failed] " substr($0, RSTART + 10, RLENGTH - 11) } }
      failed && /<Message>/ { inside = 1; lines = 0; located = 0 }
      failed && inside {
        if (/<\/Message>/) inside = 0
        gsub(/ *<\/?Message>/, "")
        if (lines++ < 12) print "    " substr($0, 1, 240)
      }
      failed && match($0, /[A-Za-z]+Tests\.cs:line [0-9]+/) && !located++ { print "    at " substr($0, RSTART, RLENGTH) }' {} + 2>/dev/null || true

  # A skipped test counts in total and not in executed.
  counted=$(
    find "$results" -name '*.trx' -exec grep -ho '<Counters [^>]*>' {} + 2>/dev/null | awk '
      function of(name) { return match($0, " " name "=\"[0-9]+\"") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 4) : 0 }
      { total += of("total"); executed += of("executed"); passed += of("passed") }
      END { if (NR > 0) printf "%d passed, %d failed, %d skipped", passed, executed - passed, total - executed }' || true
  )
  if [ -z "$counted" ]; then
    echo "There are no test results." >&2
    exit 1
  fi

  echo "$counted"
  exit "$status"
}
