"""Copies a topic with librdkafka: every few records are written in a transaction, together with the consumer's offsets.
Every tenth transaction is aborted on purpose, with records that say so. Arguments: servers, group, input topic, output
topic, transactional id. Runs until its standard input is closed."""
import os
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

servers, group, source, target, transactional_id = sys.argv[1:6]
RECORDS_EACH = 20
ABORT_EVERY = 10
TIMEOUT = 6
# Without these settings, a client waits for a minute for a response from an unreachable broker.
COMMON = {
    "bootstrap.servers": servers,
    "socket.timeout.ms": 3000,
    "socket.connection.setup.timeout.ms": 1000,
    "reconnect.backoff.max.ms": 200,
}
PRODUCER = {
    "transactional.id": transactional_id,
    "transaction.timeout.ms": 8000,
    "message.timeout.ms": 8000,
    # When the group's coordinator has left the cluster, send_offsets_to_transaction ignores its timeout and waits until
    # any connection opens or closes (librdkafka issues 5511 and 5456). This closes one.
    "connections.max.idle.ms": 2000,
}
is_ending = threading.Event()
# Destroying a producer with an open call can take forever.
abandoned = []


def new_producer():
    producer = Producer({**COMMON, **PRODUCER})
    while True:
        try:
            producer.init_transactions()
            return producer
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def committed(producer, consumer, records, is_aborted):
    """Whether the records were committed. A producer that cannot continue raises."""
    producer.begin_transaction()
    ends = {}
    for record in records:
        value = record.value() + b" aborted" if is_aborted else record.value()
        producer.produce(target, key=record.key(), value=value)
        ends[record.partition()] = record.offset() + 1
    offsets = [TopicPartition(source, partition, offset) for partition, offset in ends.items()]
    producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT)
    if is_aborted:
        producer.flush()
        producer.abort_transaction()
    else:
        producer.commit_transaction()
    return not is_aborted


def abandon(producer, error):
    """Aborts the transaction. Returns the producer, or a new producer if the abort fails."""
    print(f"repeats after {error}", flush=True)
    try:
        if not error.args[0].fatal():
            producer.abort_transaction(TIMEOUT)
            return producer
    except KafkaException as fatal:
        print(f"a new producer after {fatal}", flush=True)
    abandoned.append(producer)
    return new_producer()


def rewind(consumer):
    """Continues at the committed offsets of the partitions that this member still has."""
    assignment = consumer.assignment()
    for partition in consumer.committed(assignment, timeout=10) if assignment else []:
        start = partition.offset if partition.offset >= 0 else 0
        consumer.seek(TopicPartition(source, partition.partition, start))


def copy():
    settings = {
        "group.id": group,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "session.timeout.ms": 3000,
        "heartbeat.interval.ms": 500,
    }
    consumer = Consumer({**COMMON, **settings})
    consumer.subscribe([source])
    producer = new_producer()
    count = 0
    while not is_ending.is_set():
        records = [record for record in consumer.consume(RECORDS_EACH, timeout=0.2) if record.error() is None]
        if not records:
            continue
        count += 1
        try:
            if committed(producer, consumer, records, count % ABORT_EVERY == 0):
                continue
        except KafkaException as error:
            producer = abandon(producer, error)
        try:
            rewind(consumer)
        except KafkaException as error:
            print(f"lost its partitions: {error}", flush=True)
            consumer.close()
            consumer = Consumer({**COMMON, **settings})
            consumer.subscribe([source])
    consumer.close()


def wait_for_end():
    sys.stdin.read()
    is_ending.set()


threading.Thread(target=wait_for_end, daemon=True).start()
copy()
os._exit(0)
