// Writes and reads numbers with Kafka's Java client. See ../driver.ts.
import java.io.StringReader;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Numbers {
  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> System.out.println("error " + error));
    String name = args[1];
    var producer = new KafkaProducer<>(settings(args[0], args[2]), new StringSerializer(), new StringSerializer());
    var ofConsumer = settings(args[0], args[3] + "\nauto.offset.reset=earliest\ngroup.id=" + name);
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      String[] words = input.nextLine().split(" ");
      if (words[0].equals("join")) new Thread(() -> consume(ofConsumer, name)).start();
      else producer.send(
          new ProducerRecord<>(name, Integer.valueOf(words[1]), null, words[2]),
          (metadata, error) -> System.out.println(error == null ? "acknowledged " + words[2] : "error " + error));
    }
    System.exit(0);
  }

  private static Properties settings(String servers, String lines) throws Exception {
    var settings = new Properties();
    settings.load(new StringReader(lines + "\nbootstrap.servers=" + servers));
    return settings;
  }

  private static void consume(Properties settings, String name) {
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(name));
    while (true) for (var record : consumer.poll(Duration.ofSeconds(1))) System.out.println("read " + record.value());
  }
}
