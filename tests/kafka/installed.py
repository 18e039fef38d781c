"""Says where `tools/setup --full` has put Kafka's clients.

kcat is Debian's package, and is on the PATH. The toolchains of Go, Java and
Node are optional, so a test that needs one calls `skip_unless` first.
"""

import os
import pathlib
import sys

# Read on import, because the harness later gives each test a HOME of its own.
_CLIENTS = pathlib.Path(os.environ['HOME'], '.cache/barnabas/clients')
_TOOLCHAINS = {'go': 'Go 1.26', 'java': 'JDK 17 and Maven',
               'node': 'Node.js 18 and npm'}

# Kafka's Java client and Streams, with their dependencies and a logger.
JARS = _CLIENTS / 'kafka_java/jars'
# Kafka's command-line tools, with their dependencies and a logger.
TOOL_JARS = _CLIENTS / 'kafka_java/tools'
# confluent-kafka and aiokafka, for the PYTHONPATH of Debian's Python.
PYTHON_SITE = _CLIENTS / 'kafka_python'
# franz-go, sarama and kafka-go.
GO_MODULES = _CLIENTS / 'kafka_go/modules'
# Shared with tests/client/examples, which also compiles the standard library.
GO_BUILD_CACHE = _CLIENTS / 'go/build'
# The last build of the driver of these three.
GO_DRIVER = _CLIENTS / 'kafka_go/driver'
# kafkajs.
NODE_MODULES = _CLIENTS / 'kafka_node/node_modules'

# These flags make a JVM start faster. Most JVMs of the tests run for seconds.
JVM_FLAGS = ('-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData',
             '-XX:+UnlockDiagnosticVMOptions',
             '-XX:-BytecodeVerificationRemote')


def _path_file(language: str) -> pathlib.Path:
    return _CLIENTS / f'kafka_{language}/path'


def skip_unless(*languages: str) -> None:
    """Ends the test as skipped if 'go', 'java' or 'node' is not installed."""
    for language in languages:
        if not _path_file(language).exists():
            print(f'SKIPPED: needs {_TOOLCHAINS[language]}; install and run '
                  'tools/setup --full')
            sys.exit(0)


def search_path(language: str) -> str:
    """Returns the PATH on which tools/setup found the language's tools."""
    return _path_file(language).read_text()


def clients_jar() -> pathlib.Path:
    """Returns the jar of Kafka's Java client."""
    jar, = JARS.glob('kafka-clients-*.jar')
    return jar
