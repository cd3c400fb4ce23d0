import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.common.config.ConfigDef;

/** Prints the settings of the Kafka release on the class path: table, name, type, default and enumerated values. */
public class RecordSettings {
  private static final String[][] TABLES = {
    {"producer", "org.apache.kafka.clients.producer.ProducerConfig"},
    {"consumer", "org.apache.kafka.clients.consumer.ConsumerConfig"},
    {"admin", "org.apache.kafka.clients.admin.AdminClientConfig"},
    {"streams", "org.apache.kafka.streams.StreamsConfig"},
    {"broker", "kafka.server.KafkaConfig$"},
    {"topic", "org.apache.kafka.storage.internals.log.LogConfig", "kafka.log.LogConfig$"},
  };
  private static final Pattern ENUMERATION = Pattern.compile("(?:\\(case insensitive\\) )?\\[([^\\]]*)\\].*");

  public static void main(String[] arguments) throws Exception {
    for (String[] table : TABLES) {
      ConfigDef definition = definitionOf(Arrays.copyOfRange(table, 1, table.length));
      for (ConfigDef.ConfigKey key : new TreeMap<>(definition.configKeys()).values()) {
        System.out.println(String.join("\t", table[0], key.name, key.type.name().toLowerCase(), defaultOf(key), valuesOf(key)));
      }
    }
  }

  /** The classes keep their tables in different places, and some have moved between releases. */
  private static ConfigDef definitionOf(String[] classNames) throws Exception {
    for (String className : classNames) {
      Class<?> type;
      try {
        type = Class.forName(className);
      } catch (ClassNotFoundException notInThisRelease) {
        continue;
      }
      for (Field field : type.getDeclaredFields()) {
        if (!field.getName().matches("CONFIG|(.*[$])?configDef")) continue;
        field.setAccessible(true);
        return (ConfigDef) field.get(null);
      }
    }
    throw new ClassNotFoundException(String.join(", ", classNames));
  }

  /** A dash stands for a setting without a default. */
  private static String defaultOf(ConfigDef.ConfigKey key) {
    if (!key.hasDefault() || key.defaultValue == null) return "-";
    String text = key.defaultValue instanceof List<?> items
        ? items.stream().map(item -> item instanceof Class<?> type ? type.getName() : item.toString()).collect(Collectors.joining(","))
        : ConfigDef.convertToString(key.defaultValue, key.type);
    return text.replace(System.getProperty("java.io.tmpdir"), "/tmp");
  }

  private static String valuesOf(ConfigDef.ConfigKey key) {
    Matcher matcher = ENUMERATION.matcher(String.valueOf(key.validator));
    if (!matcher.matches() || matcher.group(1).contains("...")) return "";
    return Arrays.stream(matcher.group(1).split(", ")).filter(value -> !value.equals("null")).collect(Collectors.joining(","));
  }
}
