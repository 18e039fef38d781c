"""Runs the program of client_api.cc on a new cluster."""

from harness import dev_cluster
from harness.commands import run


class ClientApiTest(dev_cluster.ClusterTest):

    def test_a_program_for_the_first_release_runs(self):
        run(['tests/compatibility/client_api', 'localhost:%d' % self.base])


if __name__ == '__main__':
    dev_cluster.main()
