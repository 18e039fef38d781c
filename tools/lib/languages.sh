# The part of tools/setup that fetches what the tests of other languages need.
# It uses fetch_client of tools/setup.

KAFKA_JARS=(
  org.apache.kafka:kafka-clients:4.3.1 org.apache.kafka:kafka-streams:4.3.1
  org.slf4j:slf4j-simple:1.7.36
)
KAFKA_TOOL_JARS=(
  org.apache.kafka:kafka-tools:4.3.1 org.slf4j:slf4j-simple:1.7.36
)
# The sources of tests/mirror.
KAFKA_BROKERS=(4.3.1)
# shellcheck disable=SC2034  # `tools/setup --mirrors` adds them
OLDER_KAFKA_BROKERS=(2.8.2 3.9.1)
PYTEST_WHEELS=(pytest==9.2.0 pytest-xdist==3.9.0 confluent-kafka==2.16.1)
KAFKA_DRIVERS=$ROOT/tests/kafka/drivers
# rustup adds this folder to the PATH of login shells only.
PATH+=:${CARGO_HOME:-$HOME/.cargo}/bin

# fetch_modules FOLDER: the modules of the go.mod in that folder.
fetch_modules() {
  cp "$1"/go.{mod,sum} . &&
    GOMODCACHE=$PWD/modules go mod download -modcacherw
}

fetch_go() { fetch_modules "$ROOT/client/examples/go"; }

fetch_kafka_go() { fetch_modules "$KAFKA_DRIVERS/go"; }

fetch_go-test() { fetch_modules "$ROOT/client/examples/go-test"; }

# fetch_maven ARGUMENT…: what Maven needs for this command. Without the _remote
# files, it uses the libraries whatever mirror they came from.
fetch_maven() {
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC" \
    mvn -B -q "-Dmaven.repo.local=$PWD/repository" "$@" &&
    find repository -name _remote.repositories -delete
}

# Maven fetches protoc only when it builds.
fetch_java() {
  mkdir -p tree/client/examples/java &&
    cp -r "$ROOT/proto" tree &&
    cp "$ROOT/client/examples/java/pom.xml" tree/client/examples/java &&
    fetch_maven -f tree/client/examples/java -Dmaven.main.skip compile &&
    rm -r tree
}

# Maven fetches the launcher of JUnit only if there is a test. No test has the
# tag "none", so no test runs.
fetch_junit() {
  cp -r "$ROOT/client/examples/junit" tree &&
    fetch_maven -f tree -Dgroups=none test &&
    rm -r tree
}

fetch_pytest() {
  /usr/bin/python3 -m pip download --no-input --disable-pip-version-check \
    --no-cache-dir --quiet --only-binary :all: -d wheels "${PYTEST_WHEELS[@]}"
}

fetch_kafka_java() {
  "$ROOT/tools/lib/fetch_jars" jars "${KAFKA_JARS[@]}" &&
    "$ROOT/tools/lib/fetch_jars" tools "${KAFKA_TOOL_JARS[@]}"
}

fetch_kafka_brokers() {
  local version folder
  for version in "${KAFKA_BROKERS[@]}"; do
    folder=$CACHE/kafka/${version%.*}
    [ -e "$folder/artifacts" ] || say "Fetching Kafka $version into $folder"
    "$ROOT/tools/lib/fetch_jars" "$folder" \
      "org.apache.kafka:kafka_2.13:$version" org.slf4j:slf4j-simple:1.7.36
  done
}

# fetch_npm FOLDER: the packages of the lock file in that folder.
fetch_npm() {
  cp "$1"/package{,-lock}.json . &&
    npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
}

fetch_node() { fetch_npm "$ROOT/client/examples/node"; }

fetch_typescript() { fetch_npm "$ROOT/client/examples/typescript"; }

fetch_kafka_node() { fetch_npm "$KAFKA_DRIVERS/node"; }

fetch_rust() {
  cargo vendor --quiet --locked --respect-source-config \
    --manifest-path "$ROOT/client/examples/rust/Cargo.toml" "$PWD/vendor"
}

# at_least VERSION COMMAND…: whether the command prints that version or a later
# one.
at_least() {
  local text
  text=$("${@:2}" 2> /dev/null) && [[ $text =~ [0-9]+(\.[0-9]+)* ]] &&
    printf '%s\n' "$1" "${BASH_REMATCH[0]}" | sort -CV
}

# prepare_client NAME WANT: like fetch_client. Bazel gives tests a PATH of its
# own, so the file `path` has the one with the language's tools.
prepare_client() {
  fetch_client "$1" "$2"
  printf '%s' "$PATH" > "$CACHE/clients/$1/path"
}

# prepare_example LANGUAGE LOCK-FILE
prepare_example() {
  prepare_client "$1" "$(sha256sum < "$ROOT/client/examples/$1/$2")"
}

# The tools of all languages but Python are optional. The test of a language
# without a file `path` is skipped.
prepare_languages() {
  fetch_client pytest "${PYTEST_WHEELS[*]}"
  if at_least 1.26 go version; then
    prepare_example go go.sum
    prepare_example go-test go.sum
    prepare_client kafka_go "$(sha256sum < "$KAFKA_DRIVERS/go/go.sum")"
  else
    rm -f "$CACHE"/clients/{go,go-test,kafka_go}/path
  fi
  if at_least 17 javac -version && command -v mvn > /dev/null; then
    prepare_example java pom.xml
    prepare_example junit pom.xml
    prepare_client kafka_java "${KAFKA_JARS[*]} ${KAFKA_TOOL_JARS[*]}"
    fetch_kafka_brokers
  else
    rm -f "$CACHE"/clients/{java,junit,kafka_java}/path
  fi
  if at_least 18 node --version && command -v npm > /dev/null; then
    prepare_example node package-lock.json
    prepare_example typescript package-lock.json
    prepare_client kafka_node \
      "$(sha256sum < "$KAFKA_DRIVERS/node/package-lock.json")"
  else
    rm -f "$CACHE"/clients/{node,typescript,kafka_node}/path
  fi
  if at_least 1.88 cargo --version; then
    # The tests lack the variables with which rustup finds this toolchain.
    PATH=$(rustc --print sysroot)/bin:$PATH prepare_example rust Cargo.lock
  else
    rm -f "$CACHE/clients/rust/path"
  fi
}

# toolchain_versions: prints a line for each optional tool.
toolchain_versions() {
  local command
  for command in 'go version' 'javac -version' 'node --version' \
    'cargo --version'; do
    $command 2> /dev/null || echo "no ${command% *}"
  done
}
