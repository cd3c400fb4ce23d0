import java.time.Duration;
import java.util.Map;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** Prints the offsets that MirrorMaker's client library finds for a group: BOOTSTRAP_SERVERS ALIAS GROUP. */
public class Checkpoints {
  public static void main(String[] args) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", args[0]);
    RemoteClusterUtils.translateOffsets(settings, args[1], args[2], Duration.ofSeconds(60))
        .forEach((partition, at) -> System.out.println(partition + " " + at.offset() + " " + at.metadata()));
  }
}
