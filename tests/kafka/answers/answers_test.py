"""Tests that Barnabas answers all sequences of requests as Kafka has.

    answers_test.py BARNABAS BROKER CONTROLLER
"""

import kafka.answers.sequences  # noqa: F401
from harness import dev_cluster
from kafka.answers import cluster, recording, script, wire
from kafka.answers.sequences.discovery import SERVED


class AnswersTest(dev_cluster.ClusterTest):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cluster.configure()
        answers, cls.asked = script.run(dev_cluster.kafka_bootstrap(),
                                        script.SEQUENCES)
        cls.differences = recording.differences(recording.load(), answers)
        cls.known = recording.known_differences()

    def assert_no_lines(self, lines, advice):
        if lines:
            self.fail('\n'.join([advice, *lines]))

    def test_every_difference_is_listed(self):
        self.assert_no_lines(
            [line for line in self.differences if not any(
                pattern.fullmatch(line) for pattern in self.known.values())],
            'Fix these answers (Kafka -> Barnabas), or explain them in '
            'differences.txt and in the manual:')

    def test_every_listed_difference_exists(self):
        self.assert_no_lines(
            [text for text, pattern in self.known.items()
             if not any(map(pattern.fullmatch, self.differences))],
            'Remove these lines from differences.txt:')

    def test_every_version_of_every_api_is_compared(self):
        served = {(name, version) for name in SERVED
                  for version in wire.api(name).versions}
        self.assertEqual(set(), served - self.asked)
        with wire.Connection(dev_cluster.kafka_bootstrap()) as connection:
            listed = connection.call('ApiVersions', 0).api_keys
        self.assertEqual({api.api_key for api in listed},
                         {wire.api(name).key for name in SERVED})


if __name__ == '__main__':
    cluster.main()
