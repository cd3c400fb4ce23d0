import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.ShareConsumer;
import org.apache.kafka.tools.ShareConsumerPerformance;

/**
 * Runs Kafka's ShareConsumerPerformance for each line of its input, so that one warm JVM serves all measurements. A line
 * has the number of records and the tool's other arguments. The tool's own rate includes the time to join the group, so
 * this program prints the number of records received after the first poll with records, after the last, and at the end.
 */
public class ShareLoad {
  public static void main(String[] args) throws Exception {
    PrintStream answers = System.out;
    System.setOut(System.err);
    var tool = ShareConsumerPerformance.class.getDeclaredMethod("run", String[].class, Function.class);
    tool.setAccessible(true);
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      long wanted = Long.parseLong(line.split(" ")[0]);
      var received = new AtomicLong();
      Function<Properties, ShareConsumer<byte[], byte[]>> consumers = settings -> new KafkaShareConsumer<>(settings) {
        @Override
        public ConsumerRecords<byte[], byte[]> poll(Duration timeout) {
          var records = super.poll(timeout);
          synchronized (received) {
            long before = received.getAndAdd(records.count());
            if (before == 0 && received.get() > 0) answers.println("first " + received);
            if (before < wanted && received.get() >= wanted) answers.println("last " + received);
          }
          return records;
        }
      };
      tool.invoke(null, ("--num-records " + line).split(" "), consumers);
      answers.println("end " + received);
    }
  }
}
