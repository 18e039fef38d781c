"""Makes brokers fail, and measures the gaps between acknowledgements."""

import dataclasses
import os
import signal
import typing

import kafka
import machine
from rounds import say

TOPIC = 'watched'
# One per broker, so that each broker leads one at the beginning.
PARTITIONS = 3
REPLICAS = 3
RATE = 1000
# The longest time for a cluster to recover.
PATIENCE = 60


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    text: str
    signal: signal.Signals
    target: float
    # Whether the broker leads a partition of which the gap counts.
    leader: bool = True


FAULTS = (
    Fault('kill-leader', 'kill -9 of a leader', signal.SIGKILL, 1),
    Fault('kill-follower', 'kill -9 of a follower', signal.SIGKILL, 1, False),
    Fault('pause-leader', 'SIGSTOP of a leader', signal.SIGSTOP, 4),
    Fault('stop-leader', 'SIGTERM of a leader', signal.SIGTERM, 0.2))


class GapClient:
    """Runs a client that measures gaps (gap_client.cc) and asks for them."""

    def __init__(self, words: list[str], log: str,
                 environment: dict[str, str]) -> None:
        self.dialogue = machine.Dialogue(words, log, environment)
        self.acked_in_all = 0
        self.acked = [0] * PARTITIONS
        self.longest = [0.0] * PARTITIONS
        self.failed = 0

    def ask(self) -> dict[str, typing.Any]:
        """Returns the next report and adds it to the figures."""
        report = self.dialogue.ask('', PATIENCE)
        self.acked_in_all += sum(report['acked'])
        self.failed = report['failed']
        for partition in range(PARTITIONS):
            self.acked[partition] += report['acked'][partition]
            self.longest[partition] = max(self.longest[partition],
                                          report['longestMs'][partition] / 1e3)
        return report

    def begin(self) -> None:
        """Counts from now on. A gap that is open now counts completely."""
        self.ask()
        self.acked = [0] * PARTITIONS
        self.longest = [0.0] * PARTITIONS

    def await_acknowledgements(self) -> None:
        """Waits for a new acknowledgement of every partition."""
        self.ask()
        before = list(self.acked)

        def acknowledged() -> bool:
            self.ask()
            return all(now > then for now, then in
                       zip(self.acked, before, strict=True))
        machine.wait_until(acknowledged, PATIENCE, 'acknowledgements', 0.01)

    def end(self) -> None:
        self.dialogue.end()


class System(typing.Protocol):
    """A running cluster with the topic, and a client that sends to it."""
    client: GapClient

    def partitions(self) -> list[dict[str, typing.Any]]:
        """Leader, replicas and in-sync replicas (isr) of each partition."""

    def process(self, broker: int) -> int:
        """The process id of a broker."""

    def left(self, broker: int) -> bool:
        """Whether all partitions are written without this broker."""

    def resume(self, broker: int) -> None:
        """Starts a broker again, or continues it."""

    def stop(self) -> None:
        """Ends what the constructor has started."""


class KafkaClientSystem:
    """Kafka or Barnabas's Kafka listener, with librdkafka as the client.

    The cluster must have the topic already, and keeps running after `stop`.
    """

    def __init__(self, cluster: kafka.Kafka | kafka.Listener,
                 folder: str) -> None:
        self.cluster = cluster
        self.client = GapClient(
            cluster.words('client', 'gaps', cluster.bootstrap(), TOPIC,
                          PARTITIONS, RATE),
            os.path.join(folder, 'client.log'), cluster.environment)

    def partitions(self) -> list[dict[str, typing.Any]]:
        return self.cluster.partitions(TOPIC)

    def process(self, broker: int) -> int:
        return self.cluster.processes()[broker]

    def left(self, broker: int) -> bool:
        return all(broker not in one['isr'] for one in self.partitions())

    def resume(self, broker: int) -> None:
        self.cluster.resume(broker)

    def stop(self) -> None:
        self.client.end()


def in_sync(system: System) -> bool:
    try:
        return all(one.get('leader', -1) >= 0 and len(one['isr']) == REPLICAS
                   for one in system.partitions())
    except machine.Trouble:
        # A broker that has just started may not know the topic yet.
        return False


def choose(partitions: list[dict[str, typing.Any]], leader: bool,
           number: int) -> tuple[int, list[int]]:
    """Returns a broker and the partitions of which the gaps count.

    All partitions have a replica on each broker, so all are affected. Those
    that a killed follower leads are left out, because they lose their leader.
    """
    chosen = partitions[number % len(partitions)]
    if leader:
        return chosen['leader'], list(range(len(partitions)))
    followers = [broker for broker in chosen['replicas']
                 if broker != chosen['leader']]
    broker = followers[number // len(partitions) % len(followers)]
    return broker, [index for index, one in enumerate(partitions)
                    if one['leader'] != broker]


def run_round(system: System, fault: Fault, number: int) -> float:
    """Returns the longest gap of an affected partition in seconds."""
    broker, affected = choose(system.partitions(), fault.leader, number)
    process = system.process(broker)
    client = system.client
    client.begin()
    os.kill(process, fault.signal)
    machine.wait_until(lambda: system.left(broker), PATIENCE,
                       f'writing without broker {broker}', 0.02)
    client.await_acknowledgements()
    if fault.signal != signal.SIGSTOP:
        machine.wait_until(lambda: not machine.alive(process), PATIENCE,
                           f'the end of broker {broker}', 0.01)
    system.resume(broker)
    machine.wait_until(lambda: in_sync(system), PATIENCE,
                       'all replicas in sync', 0.05)
    client.await_acknowledgements()
    return max(client.longest[partition] for partition in affected)


def run_rounds(system: System, fault: Fault, rounds: int,
               name: str) -> tuple[float, ...]:
    """Returns the gaps, fewer than `rounds` if the cluster did not recover."""
    seconds: list[float] = []
    machine.wait_until(lambda: in_sync(system), PATIENCE,
                       'all replicas in sync', 0.05)
    system.client.await_acknowledgements()
    try:
        for number in range(rounds):
            seconds.append(run_round(system, fault, number))
            if seconds[-1] > fault.target or (number + 1) % 10 == 0:
                say(f'{name}, round {number + 1}: {seconds[-1]:.3f} s')
    except machine.Trouble as trouble:
        say(f'TROUBLE: {name}, round {len(seconds) + 1}: {trouble}')
    return tuple(seconds)
