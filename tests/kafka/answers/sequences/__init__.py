"""The sequences of requests. Importing this package registers all of them."""

from kafka.answers.sequences import (  # noqa: F401
    classic_groups,
    cluster,
    consumer_groups,
    discovery,
    fetching,
    offsets,
    producing,
    security,
    settings,
    share_groups,
    topics,
    transactions,
)
