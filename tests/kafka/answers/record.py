"""Records the answers of a Kafka that record.sh has started.

    record.py ADDRESS [AREA…]
"""

import sys

import kafka.answers.sequences  # noqa: F401
from harness.commands import wait_for
from kafka.answers import recording, script, wire


def _is_ready(address):
    try:
        with wire.Connection(address) as connection:
            return connection.call('Metadata').brokers
    except (ConnectionError, wire.Closed):
        return False


def main(address, *areas):
    wait_for('Kafka', lambda: _is_ready(address), 180)
    chosen = [sequence for sequence in script.SEQUENCES
              if not areas or sequence.area in areas]
    answers, _ = script.run(address, chosen)
    recording.save(answers)
    problems = [f'{name}, version {version}: {answer}'
                for (_, name, label, version), answer in answers.items()
                if label == 'failure']
    # An answer that depends on timing would make the test unreliable.
    problems += [f'differs in a second run: {line}' for line in
                 recording.differences(answers, script.run(address, chosen)[0])]
    print(f'Recorded {len(answers)} answers.')
    sys.exit('\n'.join(problems) or None)


if __name__ == '__main__':
    main(*sys.argv[1:])
