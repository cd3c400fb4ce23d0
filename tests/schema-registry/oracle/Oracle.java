import com.fasterxml.jackson.databind.*;
import com.google.protobuf.ByteString;
import com.google.protobuf.DescriptorProtos.*;
import com.google.protobuf.Descriptors.*;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import java.io.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.avro.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.everit.json.schema.loader.SchemaLoader;
import org.json.*;

/**
 * Responds to each line of JSON with one line. Values are generated here. Their scalars are sent as strings whose first
 * letter is the type: s for text, b for bytes, l for 64-bit integers and n for other numbers.
 */
public class Oracle {
  static final HexFormat hex = HexFormat.of();
  static final Map<String, FileDescriptor> files = new HashMap<>();
  static Random random;
  /** Decodes a payload of the most recent writer's schema. */
  static Decode current;

  interface Decode {
    Object apply(byte[] payload) throws Exception;
  }

  public static void main(String[] args) throws Exception {
    var json = new ObjectMapper();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; System.out.println()) {
      var request = json.readTree(line);
      random = new Random(line.hashCode());
      System.out.write(json.writeValueAsBytes(attempt(() -> respond(request))));
    }
  }

  static Object respond(JsonNode request) throws Exception {
    String writer = request.path("writer").asText(), reader = request.path("reader").asText();
    int count = request.path("count").asInt();
    var items = request.path("items").valueStream().map(JsonNode::asText);
    return switch (request.get("kind").asText()) {
      case "AVRO" -> avro(new Schema.Parser().parse(writer), new Schema.Parser().parse(reader), count);
      case "PROTOBUF" -> protobuf(files.get(writer), files.get(reader), count);
      case "JSON" -> validate(writer, items);
      case "load" -> load(FileDescriptorSet.parseFrom(new FileInputStream(writer)));
      case "builtIn" -> builtIn(writer, count);
      default -> items.map(payload -> attempt(() -> current.apply(hex.parseHex(payload)))).toList();
    };
  }

  static Map<String, Object> attempt(Callable<Object> action) {
    try {
      return Collections.singletonMap("value", action.call());
    } catch (Exception error) {
      return Map.of("error", error.toString());
    }
  }

  static Object sample(byte[] payload, Decode evolved) throws Exception {
    var written = Collections.singletonMap("value", current.apply(payload));
    return Map.of("payload", hex.formatHex(payload), "written", written, "read", attempt(() -> evolved.apply(payload)));
  }

  static <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  static <T> List<T> some(int depth, Supplier<T> item) {
    return Stream.generate(item).limit(depth > 3 ? 0 : random.nextInt(4)).toList();
  }

  static long integer() {
    long power = 1L << random.nextInt(64), near = random.nextInt(3) - 1;
    // The third is next to the middle between two floats, and the bytes of the fourth are digits.
    var choices = List.of(near, power + near, power + (power >> 24) + near, 0x3132333435363738L, random.nextLong());
    return pick(choices) * pick(List.of(1, -1));
  }

  static double real() {
    double any = Double.longBitsToDouble(random.nextLong());
    return pick(List.of(0.0, -0.0, 0.1, Double.NaN, 1 / 0.0, -1 / 0.0, Double.MIN_VALUE, any, (double) integer()));
  }

  static String text() {
    var parts = List.of("a", "\0", "\u00e9", "\uc11c\uc6b8", "\ud83d\ude00", "\ufeff", "__proto__", "7", "x".repeat(70));
    return String.join("", some(0, () -> pick(parts)));
  }

  static byte[] bytes(int size) {
    var bytes = new byte[size];
    for (int i = 0; i < size; i++) bytes[i] = pick(List.of(0, 0x41, 0x7f, 0x80, 0xc3, 0xff)).byteValue();
    return bytes;
  }

  static Object scalar(Object value) {
    if (value == null || value instanceof Boolean) return value;
    if (value instanceof Number number) return value instanceof Long ? "l" + value : "n" + number.doubleValue();
    if (value instanceof ByteString bytes) return "b" + hex.formatHex(bytes.toByteArray());
    if (value instanceof ByteBuffer bytes) return scalar(ByteString.copyFrom(bytes.duplicate()));
    return value instanceof GenericFixed fixed ? "b" + hex.formatHex(fixed.bytes()) : "s" + value;
  }

  static Object avro(Schema writer, Schema reader, int count) throws Exception {
    current = decoder(writer, writer);
    var evolved = decoder(writer, reader);
    var samples = new ArrayList<>();
    var factory = new EncoderFactory().configureBlockSize(64);
    for (int i = 0; i < count; i++) {
      var bytes = new ByteArrayOutputStream();
      var encoder = i % 2 == 0 ? factory.binaryEncoder(bytes, null) : factory.blockingBinaryEncoder(bytes, null);
      new GenericDatumWriter<>(writer).write(generate(writer, 0), encoder);
      encoder.flush();
      samples.add(sample(bytes.toByteArray(), evolved));
    }
    var verdict = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult();
    boolean isCompatible = verdict.getIncompatibilities().isEmpty();
    boolean isEqual = reader.equals(writer);
    return Map.of("samples", samples, "printed", reader.toString(), "isCompatible", isCompatible, "isEqual", isEqual);
  }

  static Decode decoder(Schema writer, Schema reader) {
    var datums = new GenericDatumReader<>(writer, reader, new GenericData().setFastReaderEnabled(false));
    return payload -> describe(reader, datums.read(null, DecoderFactory.get().binaryDecoder(payload, null)));
  }

  static Object generate(Schema schema, int depth) {
    return switch (schema.getType()) {
      case NULL -> null;
      case BOOLEAN -> random.nextBoolean();
      case INT -> (int) integer();
      case LONG -> integer();
      case FLOAT -> (float) real();
      case DOUBLE -> real();
      case STRING -> text();
      case BYTES -> ByteBuffer.wrap(bytes(random.nextInt(5)));
      case FIXED -> new GenericData.Fixed(schema, bytes(schema.getFixedSize()));
      case ENUM -> new GenericData.EnumSymbol(schema, pick(schema.getEnumSymbols()));
      case UNION -> depth > 4 && schema.isNullable() ? null : generate(pick(schema.getTypes()), depth);
      case ARRAY -> some(depth, () -> generate(schema.getElementType(), depth + 1));
      case MAP -> {
        var map = new HashMap<>();
        for (var key : some(depth, Oracle::text)) map.put(key, generate(schema.getValueType(), depth + 1));
        yield map;
      }
      case RECORD -> {
        var record = new GenericData.Record(schema);
        for (var field : schema.getFields()) record.put(field.pos(), generate(field.schema(), depth + 1));
        yield record;
      }
    };
  }

  static Object describe(Schema schema, Object value) {
    var parts = new HashMap<String, Object>();
    if (value != null && schema.isUnion()) {
      var branch = schema.getTypes().get(GenericData.get().resolveUnion(schema, value));
      parts.put(branch.getFullName(), describe(branch, value));
    } else if (value instanceof GenericRecord record) {
      for (var field : schema.getFields()) parts.put(field.name(), describe(field.schema(), record.get(field.pos())));
    } else if (value instanceof Map<?, ?> map) {
      map.forEach((key, part) -> parts.put(key.toString(), describe(schema.getValueType(), part)));
    } else if (value instanceof List<?> list) {
      return list.stream().map(item -> describe(schema.getElementType(), item)).toList();
    } else return scalar(value);
    return parts;
  }

  static Object load(FileDescriptorSet set) throws Exception {
    for (var file : set.getFileList()) {
      var imports = file.getDependencyList().stream().map(files::get).toArray(FileDescriptor[]::new);
      files.put(file.getName(), FileDescriptor.buildFrom(file, imports));
    }
    return files.size();
  }

  static Object protobuf(FileDescriptor writer, FileDescriptor reader, int count) throws Exception {
    var samples = samples(writer.getMessageTypes().get(0), reader.getMessageTypes().get(0), count);
    return Map.of("samples", samples, "printed", Base64.getEncoder().encodeToString(reader.toProto().toByteArray()));
  }

  /** Returns samples of a message whose only field has one of the types in Google's libraries. */
  static Object builtIn(String name, int count) throws Exception {
    var type = (Descriptor) Class.forName("com." + name).getMethod("getDescriptor").invoke(null);
    var file = FileDescriptorProto.newBuilder().setSyntax("proto3").addDependency(type.getFile().getName());
    file.addMessageTypeBuilder().setName("M").addFieldBuilder().setName("a").setNumber(1).setTypeName("." + name);
    var built = FileDescriptor.buildFrom(file.build(), new FileDescriptor[] {type.getFile()});
    return protobuf(built, built, count);
  }

  static Object samples(Descriptor writer, Descriptor reader, int count) throws Exception {
    current = payload -> describe(DynamicMessage.parseFrom(writer, payload));
    var samples = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      // Two messages in a row are read as one, into which they are merged.
      var bytes = generate(writer, 0).toByteString();
      if (i % 5 == 4) bytes = bytes.concat(generate(writer, 0).toByteString());
      samples.add(sample(bytes.toByteArray(), payload -> describe(DynamicMessage.parseFrom(reader, payload))));
    }
    return samples;
  }

  static Message generate(Descriptor type, int depth) {
    var message = DynamicMessage.newBuilder(type);
    for (var field : type.getFields()) {
      Supplier<Object> element = () -> switch (field.getJavaType()) {
        case INT -> (int) integer();
        case LONG -> integer();
        case FLOAT -> (float) real();
        case DOUBLE -> real();
        case BOOLEAN -> random.nextBoolean();
        case STRING -> text();
        case BYTE_STRING -> ByteString.copyFrom(bytes(random.nextInt(5)));
        case ENUM -> pick(field.getEnumType().getValues());
        case MESSAGE -> generate(field.getMessageType(), depth + 1);
      };
      if (field.isRepeated()) message.setField(field, some(depth + 1, element));
      else if (field.isRequired() || random.nextInt(5) > depth) message.setField(field, element.get());
    }
    return message.build();
  }

  static Object describe(Message message) {
    var parts = new HashMap<String, Object>();
    for (var field : message.getDescriptorForType().getFields()) {
      var value = message.getField(field);
      if (field.isMapField()) {
        var map = new HashMap<String, Object>();
        FieldDescriptor keys = field.getMessageType().getFields().get(0);
        FieldDescriptor values = field.getMessageType().getFields().get(1);
        for (var item : (List<?>) value) {
          var entry = (Message) item;
          map.put(digits(keys, entry.getField(keys)), describe(values, entry.getField(values)));
        }
        parts.put(field.getName(), map);
      } else if (value instanceof List<?> list) {
        parts.put(field.getName(), list.stream().map(item -> describe(field, item)).toList());
      } else if (!field.hasPresence() || message.hasField(field)) parts.put(field.getName(), describe(field, value));
    }
    return parts;
  }

  static Object describe(FieldDescriptor field, Object value) {
    if (value instanceof Message message) return describe(message);
    if (value instanceof EnumValueDescriptor one) return scalar(one.getIndex() < 0 ? one.getNumber() : one.getName());
    if (value instanceof Long) return "l" + digits(field, value);
    return value instanceof Integer ? "n" + digits(field, value) : scalar(value);
  }

  static String digits(FieldDescriptor field, Object value) {
    return switch (field.getType()) {
      case UINT32, FIXED32 -> Integer.toUnsignedString((Integer) value);
      case UINT64, FIXED64 -> Long.toUnsignedString((Long) value);
      default -> value.toString();
    };
  }

  /** Confluent's serdes use this library for draft 7. */
  static Object validate(String text, Stream<String> values) {
    var schema = SchemaLoader.builder().draftV7Support().schemaJson(new JSONObject(text)).build().load().build();
    return values.map(value -> {
      try {
        schema.validate(new JSONTokener(value).nextValue());
        return true;
      } catch (org.everit.json.schema.ValidationException invalid) {
        return false;
      }
    }).toList();
  }
}
