"""A cluster with authorization on, for the scenarios with ACLs."""

import json
import pathlib

from harness import dev_cluster
from harness.commands import run

PASSWORD = 'correct-horse'


def start(*users):
    """Later commands run as the administrator `ops`."""
    run('barnabas dev start --brokers 3')
    run('umask 077; cat > password', feed=PASSWORD)
    for user in ('ops', *users):
        run(f'barnabas security user create {user} --password-file password')
    run('barnabas security role add admin User:ops')
    run('barnabas context create ops --use -b 127.0.0.1:9292 --user ops '
        '--password-file password')
    run('barnabas security authorization on')


def allow(*rules):
    """A rule is a user, its operations and the flags of the resources."""
    run('barnabas security acl create --file -', feed=''.join(
        f'--allow User:{user} --operation {operation} {resources}\n'
        for user, operations, resources in rules
        for operation in operations.split()))


def login(user, *prefixes):
    """Returns the settings of Java's clients, once for each prefix."""
    settings = {
        'security.protocol': 'SASL_PLAINTEXT',
        'sasl.mechanism': 'SCRAM-SHA-512',
        'sasl.jaas.config':
            'org.apache.kafka.common.security.scram.ScramLoginModule required '
            f'username="{user}" password="{PASSWORD}";'}
    return {prefix + name: value for prefix in prefixes or ['']
            for name, value in settings.items()}


def refusals():
    """Returns principal, operation and resource of the audited refusals."""
    lines = [json.loads(line)
             for log in pathlib.Path(dev_cluster.nodes()[0]).glob('*/log.txt')
             for line in log.read_text().splitlines() if line.startswith('{')]
    assert lines, 'the logs have no audit lines'
    return {'{principal} {operation} {resource}'.format_map(line)
            for line in lines if line['outcome'] == 'refused'}
