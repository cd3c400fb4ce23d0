import static org.apache.kafka.clients.consumer.AcknowledgeType.*;

import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.config.ConfigResource;

/**
 * Runs scripts with KafkaShareConsumer and Admin, and prints `script | step | result`.
 * Arguments: servers, a prefix for the names of groups and topics, and a pattern that selects scripts.
 */
public class ShareScripts {
  interface Script {
    void run(ShareStage stage) throws Exception;
  }

  static final String EXPLICIT = "share.acknowledgement.mode=explicit";
  static final Map<String, Script> scripts = new LinkedHashMap<>();

  public static void main(String[] args) throws Exception {
    acknowledgements();
    contents();
    members();
    deadLetters();
    scripts.keySet().removeIf(title -> !title.matches(args[2]));
    var pool = Executors.newFixedThreadPool(6);
    try (var admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
      var runs = new LinkedHashMap<String, Future<List<String>>>();
      scripts.forEach((title, script) -> {
        var stage = new ShareStage(args[0], admin, args[1] + "-" + runs.size());
        runs.put(title, pool.submit(() -> run(script, stage)));
      });
      for (var run : runs.entrySet()) {
        for (var note : run.getValue().get()) System.out.println(run.getKey() + " | " + note);
      }
    } finally {
      pool.shutdown();
    }
  }

  static List<String> run(Script script, ShareStage stage) {
    try (stage) {
      stage.configure("share.auto.offset.reset=earliest");
      stage.createTopic(stage.name, 1);
      script.run(stage);
    } catch (Exception e) {
      stage.note("FAILED", e);
    }
    return stage.notes;
  }

  static void acknowledgements() {
    scripts.put("implicit mode", s -> {
      var a = s.member();
      var confirmed = new ArrayList<String>();
      a.setAcknowledgementCommitCallback((offsets, error) -> {
        offsets.values().forEach(all -> confirmed.add(new TreeSet<>(all) + " " + ShareStage.nameOf(error)));
      });
      s.produce("ab");
      s.note("records", a.take(2));
      s.note("lock duration", a.acquisitionLockTimeoutMs());
      s.note("commitSync", a.commit());
      s.produce("cd");
      a.take(2);
      a.commitAsync();
      s.produce("ef");
      a.take(2);
      ShareStage.until("the callbacks", () -> a.poll(ShareStage.POLL).isEmpty() && confirmed.size() == 3);
      s.note("callbacks of commitSync, commitAsync and poll", confirmed);
      s.finish(a);
    });
    scripts.put("explicit mode", s -> {
      s.produce("abc");
      var a = s.member(EXPLICIT);
      s.note("records", a.take(3, Map.of("a", ACCEPT, "b", RELEASE, "c", REJECT)::get));
      s.note("commitSync", a.commit());
      s.note("offsets", s.offsets());
      s.note("released", a.take(1, key -> ACCEPT));
      s.finish(a);
    });
    scripts.put("close", s -> {
      s.produce("abc");
      try (var a = s.member(EXPLICIT)) {
        a.take(3, Map.of("b", ACCEPT)::get);
      }
      try (var b = s.member()) {
        s.note("after an explicit member", b.take(2));
      }
      s.note("after an implicit member", s.member().take(2));
    });
    scripts.put("the delivery limit", s -> {
      s.configure("share.delivery.count.limit=3");
      s.produce("ab");
      var a = s.member(EXPLICIT);
      s.note("records", a.take(6, key -> RELEASE));
      s.finish(a);
    });
    scripts.put("a lock is renewed", s -> {
      s.configure("share.record.lock.duration.ms=10000");
      s.produce("a");
      var a = s.member(EXPLICIT);
      var results = new TreeSet<String>();
      for (int second = 0; second < 12; second++) {
        results.add(a.take(1, key -> RENEW) + " " + a.commit());
        Thread.sleep(1_000);
      }
      s.note("renewals", results);
      s.note("acceptance", a.take(1, key -> ACCEPT) + " " + a.commit());
    });
    scripts.put("a lock expires", s -> {
      s.configure("share.record.lock.duration.ms=10000");
      s.produce("a");
      var a = s.member(EXPLICIT, "share.acquire.mode=record_limit");
      a.take(1);
      s.note("another member", s.member().take(1));
      a.acknowledge(a.taken.get(0));
      s.note("a late acceptance", a.commit());
    });
    for (var mode : List.of("batch_optimized", "record_limit")) {
      scripts.put(mode, s -> {
        s.produce("abcde");
        s.note("one poll", s.member("share.acquire.mode=" + mode, "max.poll.records=2").take(1));
      });
    }
  }

  static void contents() {
    scripts.put("compression", s -> {
      for (var codec : List.of("gzip", "snappy", "lz4", "zstd")) {
        s.send(s.producer("compression.type=" + codec), 0, null, codec.substring(0, 2));
      }
      var a = s.member("share.acquire.mode=record_limit", "max.poll.records=3");
      s.note("records", a.take(8));
      s.note("contents", ShareStage.contents(a.taken.get(0)));
    });
    for (var level : List.of("read_committed", "read_uncommitted")) {
      scripts.put(level, s -> {
        boolean isCommitted = level.equals("read_committed");
        s.configure("share.isolation.level=" + level);
        var producer = s.producer("transactional.id=" + s.name);
        producer.initTransactions();
        for (var keys : List.of("ab", "xy", "cd", "ef")) {
          producer.beginTransaction();
          s.send(producer, 0, null, keys);
          if (keys.equals("xy")) producer.abortTransaction();
          else if (!keys.equals("ef")) producer.commitTransaction();
        }
        var a = s.member();
        s.note("with an open transaction", a.take(isCommitted ? 4 : 8));
        producer.commitTransaction();
        producer.beginTransaction();
        s.send(producer, 0, null, "g");
        producer.commitTransaction();
        s.note("after its commit", a.take(isCommitted ? 3 : 1));
        s.finish(a);
      });
    }
    scripts.put("compaction", s -> {
      s.configure(
          ConfigResource.Type.TOPIC, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0");
      s.produce("xaxbx", "xx", "cx");
      Thread.sleep(1_500);
      s.produce("z");
      ShareStage.until("the cleaner", () -> s.read(s.name).size() == 5);
      var a = s.member(EXPLICIT);
      s.note("records", a.take(5, key -> ACCEPT));
      s.finish(a);
    });
    scripts.put("a start at the earliest offset", s -> {
      s.produce("abc", "de");
      s.admin.deleteRecords(Map.of(s.partition, RecordsToDelete.beforeOffset(2))).all().get();
      s.note("records", s.member().take(3));
    });
    scripts.put("a start by duration", s -> {
      s.configure("share.auto.offset.reset=by_duration:PT1H");
      s.send(s.producer(), 0, System.currentTimeMillis() - 7_200_000, "ab");
      s.produce("cd");
      s.note("records", s.member().take(2));
    });
    scripts.put("a start at the latest offset", s -> {
      s.configure("share.auto.offset.reset=latest");
      s.produce("ab");
      var a = s.member();
      var producer = s.producer();
      var keys = new TreeSet<String>();
      ShareStage.until("a record", () -> {
        s.send(producer, 0, null, "c");
        a.poll(ShareStage.POLL).forEach(record -> keys.add(record.key()));
        return !keys.isEmpty();
      });
      s.note("keys", keys);
    });
  }

  static void members() {
    scripts.put("four members on three partitions", s -> {
      s.admin.createPartitions(Map.of(s.name, NewPartitions.increaseTo(3))).all().get();
      var members = List.of(s.member(), s.member(), s.member(), s.member());
      ShareStage.until("an assignment for each member", () -> {
        members.forEach(member -> member.poll(ShareStage.POLL));
        if (!ShareStage.outcome(s.admin.describeShareGroups(List.of(s.name)).all()).equals("ok")) return false;
        return s.describe().members().stream().filter(m -> !m.assignment().topicPartitions().isEmpty()).count() == 4;
      });
      var producer = s.producer();
      for (int i = 0; i < 30; i++) s.send(producer, i % 3, null, "j".repeat(100));
      var seen = new ArrayList<String>();
      ShareStage.until("all records", () -> {
        for (var member : members) member.poll(ShareStage.POLL).forEach(r -> seen.add(r.partition() + ":" + r.offset()));
        return seen.size() >= 3_000;
      });
      s.note("distinct records", new HashSet<>(seen).size() + " of " + seen.size());
    });
    scripts.put("the topic changes", s -> {
      s.produce("a");
      var a = s.member();
      a.take(1);
      s.admin.createPartitions(Map.of(s.name, NewPartitions.increaseTo(2))).all().get();
      try (var producer = s.producer()) {
        s.send(producer, 1, null, "b");
      }
      s.note("an added partition", a.take(1));
      a.commit();
      s.admin.deleteTopics(List.of(s.name)).all().get();
      ShareStage.until("an empty assignment", () -> {
        a.poll(ShareStage.POLL);
        return s.describe().members().iterator().next().assignment().topicPartitions().isEmpty();
      });
      s.createTopic(s.name, 1);
      s.produce("c");
      s.note("a topic that was created again", a.take(1));
    });
    scripts.put("Admin", s -> {
      s.produce("abc");
      try (var a = s.member("client.id=first", "client.rack=r")) {
        a.take(3);
        a.commit();
        var group = s.describe();
        var member = group.members().iterator().next();
        s.note("group", group.groupState() + " " + new TreeSet<>(group.authorizedOperations()));
        s.note("member", member.clientId() + " " + member.rackId() + " " + member.assignment());
        var listed = s.admin.listGroups(ListGroupsOptions.forShareGroups()).all().get();
        s.note("listing", listed.stream().filter(one -> one.groupId().equals(s.name)).toList());
        s.note("as a consumer group", ShareStage.outcome(s.admin.describeConsumerGroups(List.of(s.name)).all()));
        s.note("deletion with a member", ShareStage.outcome(s.admin.deleteShareGroups(List.of(s.name)).all()));
      }
      s.admin.alterShareGroupOffsets(s.name, Map.of(s.partition, 1L)).all().get();
      try (var a = s.member()) {
        s.note("after a reset", a.take(2));
      }
      s.admin.deleteShareGroupOffsets(s.name, Set.of(s.name)).all().get();
      s.note("deleted offsets", s.offsets());
      s.admin.deleteShareGroups(List.of(s.name)).all().get();
      s.note("deleted group", ShareStage.outcome(s.admin.describeShareGroups(List.of(s.name)).all()));
      s.note("share.version", s.admin.describeFeatures().featureMetadata().get().finalizedFeatures().get("share.version"));
    });
  }

  static void deadLetters() {
    for (boolean copies : List.of(false, true)) {
      scripts.put(copies ? "dead letters with copies" : "dead letters", s -> {
        var topic = "dlq." + s.name;
        s.createTopic(topic, 1, "errors.deadletterqueue.group.enable=true");
        s.configure(
            "share.delivery.count.limit=2",
            "errors.deadletterqueue.topic.name=" + topic,
            "errors.deadletterqueue.copy.record.enable=" + copies);
        s.produce("abc");
        var a = s.member(EXPLICIT);
        a.take(4, Map.of("a", ACCEPT, "b", REJECT, "c", RELEASE)::get);
        s.finish(a);
        ShareStage.until("the dead letters", () -> s.read(topic).size() >= 2);
        var letters = s.read(topic).stream().map(ShareStage::contents).sorted().toList();
        for (int i = 0; i < letters.size(); i++) s.note("letter " + (i + 1), letters.get(i));
      });
    }
    for (boolean exists : List.of(false, true)) {
      scripts.put("the dead-letter topic is " + (exists ? "not enabled" : "missing"), s -> {
        if (exists) s.createTopic("dlq." + s.name, 1);
        s.configure("errors.deadletterqueue.topic.name=dlq." + s.name);
        s.produce("a");
        var a = s.member(EXPLICIT);
        a.take(1, key -> REJECT);
        s.note("rejection", a.commit());
        // Leaves the broker time to discard the record.
        Thread.sleep(5_000);
        s.note("offsets", s.offsets());
      });
    }
  }
}
