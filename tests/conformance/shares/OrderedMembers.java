import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs members of share groups until it is killed, and prints when each job starts and ends. They share one process, so
 * the order of the lines is that of the events. The arguments are the servers, and for each member
 * `TOPIC TOPIC,JOB_MS,PAUSE_MS,SETTING=VALUE,…`.
 */
public final class OrderedMembers {
  public static void main(String[] args) {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.err.println(error);
      Runtime.getRuntime().halt(1);
    });
    for (var member : Arrays.copyOfRange(args, 1, args.length)) {
      var parts = member.split(",");
      var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0], "metric.reporters", ""));
      for (int i = 3; i < parts.length; i++) settings.put(parts[i].split("=")[0], parts[i].split("=")[1]);
      new Thread(() -> run(settings, parts[0], Long.parseLong(parts[1]), Long.parseLong(parts[2]))).start();
    }
  }

  /** With `pauseMs`, the member does other work after each poll that has returned nothing. */
  private static void run(Map<String, Object> settings, String topics, long jobMs, long pauseMs) {
    var name = settings.get("group.id") + " " + settings.get("client.id");
    boolean isExplicit = "explicit".equals(settings.get("share.acknowledgement.mode"));
    try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topics.split(" ")));
      while (true) {
        var records = consumer.poll(Duration.ofMillis(pauseMs > 0 ? 1 : 1_000));
        if (records.isEmpty()) sleep(pauseMs);
        else System.out.println(name + " poll " + records.count());
        for (var record : records) {
          System.out.println(name + " start " + record.key() + " " + record.value());
          sleep(jobMs);
          System.out.println(name + " end " + record.key() + " " + record.value());
          if (isExplicit) consumer.acknowledge(record);
        }
      }
    }
  }

  private static void sleep(long ms) {
    try {
      Thread.sleep(ms);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
