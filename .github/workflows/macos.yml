# Runs the commands of the README on a Mac. They must need nothing but Node.
name: macOS

on:
  workflow_call:

permissions:
  contents: read

jobs:
  run:
    runs-on: macos-26
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - run: npm install --no-save --no-audit --no-fund
      - name: Run npm start, and write and read a record
        timeout-minutes: 5
        run: |
          # With job control, the cluster has its own process group, which receives the signal as after Ctrl-C.
          set -m
          log="$RUNNER_TEMP/start.log"
          npm start < /dev/null > "$log" 2>&1 &
          cluster=$!
          trap 'kill -INT -- "-$cluster" || true; wait; cat "$log"' EXIT
          until grep -qs 'Naru is ready' "$log"; do kill -0 "$cluster"; sleep 1; done
          # Java clients resolve localhost to 127.0.0.1, whereas Node prefers ::1 on macOS.
          bin/kafka-topics.sh --bootstrap-server 127.0.0.1:9092 --create --topic events
          echo hello | bin/kafka-console-producer.sh --bootstrap-server localhost:9092 --topic events
          bin/kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic events \
            --from-beginning --max-messages 1 | grep -x hello
          curl --fail --silent --show-error --output /dev/null http://localhost:9404/console
      - run: npm test
      - run: npm run release -- --target linux
