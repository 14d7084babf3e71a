using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Protocol.Tests;

public sealed partial class IndexValueCodecTests
{
    [Fact]
    public void Numbers_should_follow_the_json_options()
    {
        var asStrings = AkkaKvSerializer.Json(new JsonSerializerOptions { NumberHandling = JsonNumberHandling.WriteAsString });

        Assert.Equal("5", IndexValueCodec.Encode(AkkaKvSerializer.Default, DayOfWeek.Friday).Json);
        Assert.Equal("\"5\"", IndexValueCodec.Encode(AkkaKvSerializer.Default, "5").Json);
        Assert.Equal("\"5\"", IndexValueCodec.Encode(asStrings, 5).Json);
        Assert.Equal("5", IndexValueCodec.Encode(asStrings, (IndexValue)5).Json);
    }

    [Fact]
    public void Generated_metadata_should_be_needed_only_for_types_that_json_does_not_have()
    {
        var generated = AkkaKvSerializer.Json(SessionContext.Default.Options);

        Assert.Equal($"\"{Guid.Empty}\"", IndexValueCodec.Encode(generated, Guid.Empty).Json);
        Assert.Equal("1.5", IndexValueCodec.Encode(generated, 1.5m).Json);
        Assert.Equal("true", IndexValueCodec.Encode(generated, true).Json);
        var missing = Assert.Throws<NotSupportedException>(() => IndexValueCodec.Encode(generated, DayOfWeek.Friday));
        Assert.Contains("[JsonSerializable(typeof(DayOfWeek))]", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Custom_json_serializer_should_write_the_argument() =>
        Assert.Equal("\"Friday\"", IndexValueCodec.Encode(new NamingSerializer(), DayOfWeek.Friday).Json);

    private sealed record Session(Guid User);

    [JsonSerializable(typeof(Session))]
    private sealed partial class SessionContext : JsonSerializerContext;

    private sealed class NamingSerializer : AkkaKvSerializer
    {
        private static readonly JsonSerializerOptions Options = new() { Converters = { new JsonStringEnumConverter() } };

        public override string ContentType => "application/json";

        public override void Serialize<T>(IBufferWriter<byte> target, T value) => target.Write(JsonSerializer.SerializeToUtf8Bytes(value, Options));

        public override T Deserialize<T>(ReadOnlySpan<byte> source) => JsonSerializer.Deserialize<T>(source, Options)!;
    }
}
