"""Writes and reads numbers with aiokafka. See failovers/run.ts."""
import asyncio
import itertools
import os
import sys
import traceback

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

servers, name, members = sys.argv[1].split(","), sys.argv[2], int(sys.argv[3])


async def produce():
    producer = AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=True)
    await producer.start()
    for number in itertools.count():
        await producer.send_and_wait(name, b"%d" % number, partition=number % members)
        print("acknowledged", number)
        await asyncio.sleep(0.02)


async def consume():
    consumer = AIOKafkaConsumer(name, bootstrap_servers=servers, group_id=name, auto_offset_reset="earliest",
                                heartbeat_interval_ms=300)
    await consumer.start()
    async for record in consumer:
        print("read", int(record.value))


async def main():
    try:
        await asyncio.gather(produce(), *(consume() for _ in range(members)))
    finally:
        traceback.print_exc()
        # The remaining clients would keep the process alive.
        os._exit(1)


asyncio.run(main())
