"""The five commands of a move, from one Barnabas cluster to another."""

import unittest

import sources
from harness import dev_cluster
from mirrors import Mirror


class MainPathTest(unittest.TestCase):

    def test_a_topic_and_its_group_move_with_their_offsets(self):
        source = self.enterContext(sources.start(
            sources.BARNABAS, sasl=True, authorizer=True, users=['shop']))
        target = self.enterContext(sources.start(sources.BARNABAS))
        mirror = self.enterContext(Mirror('old', source, target))
        produce = ('-P', '-t', 'orders')
        source.barnabas('topic create orders -p 1')
        source.barnabas('security acl create --allow User:shop --producer '
                        '--topic orders')
        source.kcat(*produce, '-X', 'transactional.id=first', feed='a\nb\nc\n')
        source.barnabas('consume orders -g billing --from-beginning -n 2')
        source.barnabas('topic trim orders --to 1 --yes')

        self.assertIn('passwords',
                      mirror.call('check', f'--source {source.address}'))
        mirror.create()
        mirror.call('run', '-e')
        mirror.call('verify')
        self.assertEqual(source.records('orders'), target.records('orders'))
        self.assertIn('READ_ONLY_TOPIC', target.barnabas(
            'produce orders', feed='early\n', check=False).stderr)

        source.kcat(*produce, user='shop', feed='d\n')
        mirror.call('promote', '--yes')
        self.assertIn('authorization failed', source.kcat(
            *produce, user='shop', feed='late\n', check=False).stderr)
        target.kcat(*produce, feed='e\n')
        # The marker of the transaction had offset 3.
        self.assertEqual('2=c 4=d 5=e ', target.barnabas(
            "consume orders -g billing -e -f '%o=%v '").stdout)

        self.assertIn('old', mirror.call('list', '-o name'))
        mirror.call('delete', '--yes')
        self.assertNotIn('old', mirror.call('list', '-o name'))
        self.assertEqual([1, 2, 4, 5],
                         [each.offset for each in target.records('orders')])


if __name__ == '__main__':
    dev_cluster.main()
