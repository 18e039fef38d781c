"""Spark resumes on Barnabas from a checkpoint of Kafka.

A job that began again would reach the same totals, so the counts of each
product must also rise.
"""

from harness.commands import run
from mirrored import BARNABAS, Purchases, counts, from_kafka, totals
from recipe import PATIENCE_S, Recipe, expect, say
from software import HERE

SOFTWARE = ('spark',)
# spark-submit opens these packages too.
OPENS = ('--add-opens=java.base/{java.lang,java.lang.invoke,java.nio,'
         'java.util,sun.nio.ch,sun.util.calendar}=ALL-UNNAMED')


def check(cache):
    recipe, purchases = Recipe('kafka-recipes.md'), Purchases()
    run(f"javac -proc:none -cp '{cache}/spark/*' -d job "
        f'{HERE}/SparkCounts.java')

    def count(address):
        job = recipe.start_server(
            'env SPARK_LOCAL_IP=127.0.0.1 SPARK_LOCAL_HOSTNAME=localhost '
            f"java -Xmx768m {OPENS} -cp 'job:{cache}/spark/*' SparkCounts "
            f'{address}', 'spark.log')
        expect('the exit code of Spark', job.wait(PATIENCE_S), 0)
        recipe.kill(job)
        expect('the totals', totals(address, 'products'), purchases.totals())
        say(f'ok: Spark has counted {len(purchases.products)} at {address}')

    with from_kafka(recipe) as move:
        move.create_topics('purchases', 'products')
        purchases.write(move.kafka)
        purchases.write(move.kafka)
        count(move.kafka)
        purchases.write(move.kafka)
    purchases.write(BARNABAS)
    count(BARNABAS)
    for product, seen in counts(BARNABAS, 'products').items():
        expect(f'the counts of {product}', seen, sorted(set(seen)))
