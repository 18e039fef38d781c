"""The common part of all measurements: rounds, folders and clusters."""

import collections
import contextlib
import functools
import os
import sys
import time

import barnabas
import machine


def say(text):
    """Prints a line of progress with the time on stderr."""
    print('%s  %s' % (time.strftime('%H:%M:%S'), text), file=sys.stderr,
          flush=True)


class Bench:
    """The settings of a comparison: folder, number of rounds, systems."""

    def __init__(self, programs, folder, rounds, scale, peers, ceiling=True):
        self.programs = programs
        self.folder = folder
        self.round_count = rounds
        self.scale = scale
        self.kafka = peers.get('kafka')
        # The programs of an earlier build, for rows with targets against it.
        self.before = peers.get('before')
        self.asked = frozenset(peers)
        self.ceiling = ceiling
        self.topics = 0
        self.clusters = {}
        # The processes of clusters that have already run transactions.
        self.warmed = set()
        self.cleanup = contextlib.ExitStack()

    def say(self, text):
        say(text)

    def count(self, records):
        """Returns `records` scaled, with a minimum that can still be measured.
        """
        return max(1000, int(records * self.scale))

    def topic(self):
        self.topics += 1
        return 'compare-%d' % self.topics

    def cluster(self, name='main', brokers=1, tls=False):
        """Returns the cluster with this name. Starts it when it is first used.
        """
        if name not in self.clusters:
            fresh = barnabas.Barnabas(
                self.programs, os.path.join(self.folder, name), brokers,
                tls=tls)
            self.clusters[name] = fresh
            fresh.start()
        return self.clusters[name]

    def drop(self, name):
        self.clusters.pop(name).remove()

    def close(self):
        self.cleanup.close()
        for name in list(self.clusters):
            try:
                self.drop(name)
            except (machine.Trouble, OSError) as error:
                self.say('cleaning up %s: %s' % (name, error))

    def take_named_turns(self, turns):
        """Like `take_turns`, for functions by name with the same figures.

        All names but "barnabas" become prefixes of the figures. These turns are
        long, so the row continues if another system fails.
        """
        failed = set()

        def turn(name):
            prefix = '' if name == 'barnabas' else name + ' '
            try:
                return {prefix + key: value
                        for key, value in turns[name]().items()}
            except machine.Trouble as trouble:
                if not prefix:
                    raise
                self.say('TROUBLE: %s: %s' % (name, trouble))
                failed.add(prefix)
                return {}

        samples = self.take_turns([(name, functools.partial(turn, name))
                                   for name in turns])
        return {key: values for key, values in samples.items()
                if not key.startswith(tuple(failed))}

    def take_turns(self, contestants):
        """Runs every contestant once per round and returns the samples by name.

        `contestants` are pairs (name, function). A function returns a figure,
        or figures by name. The order changes from round to round, so that none
        always follows the same other one.
        """
        contestants = [contestant for contestant in contestants
                       if self.ceiling or contestant[0] != 'ceiling']
        samples = collections.defaultdict(list)
        for number in range(self.round_count):
            first = number % len(contestants)
            for name, measure in contestants[first:] + contestants[:first]:
                os.sync()
                figures = measure()
                if not isinstance(figures, dict):
                    figures = {name: figures}
                for key, value in figures.items():
                    samples[key].append(value)
                place = ('round %d: ' % (number + 1) if self.round_count > 1
                         else '')
                self.say(place + '  '.join(
                    '%s %.4g' % item for item in figures.items()))
        return samples
