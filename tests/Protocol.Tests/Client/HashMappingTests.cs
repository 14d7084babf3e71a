using System.Buffers;
using System.Text;
using System.Text.Json;

namespace AkkaKv.Protocol.Tests;

public sealed class HashMappingTests
{
    private static readonly AkkaKvSerializer Serializer = AkkaKvSerializer.Default;

    private enum Level
    {
        Basic,
        Gold,
    }

    [Fact]
    public void Fields_should_be_read_as_the_types_of_their_members()
    {
        var user = Read<User>("""
            {"name":"007","VISITS":"3","score":1.5,"admin":"1","level":"1","tags":"[\"a\"]","photo":{"base64":"/w=="},
             "born":"1990-02-03","other":{"base64":"/w=="}}
            """);

        Assert.Equal(
            ("007", 3, 1.5, true, Level.Gold, "a", 0xff, new DateOnly(1990, 2, 3)),
            (user.Name, user.Visits, user.Score, user.Admin, user.Level, user.Tags!.Single(), (int)user.Photo!.Single(), user.Born));
    }

    [Fact]
    public void Dictionaries_should_get_every_field()
    {
        const string Hash = """{"a":"1","b":2}""";

        Assert.Equal(new Dictionary<string, string> { ["a"] = "1", ["b"] = "2" }, Read<Dictionary<string, string>>(Hash));
        Assert.Equal(new Dictionary<string, long> { ["a"] = 1, ["b"] = 2 }, Read<IReadOnlyDictionary<string, long>>(Hash));
        Assert.Equal("1"u8, Read<Dictionary<string, byte[]>>(Hash)["a"]);
        Assert.Equal(2, Read<JsonElement>(Hash).GetProperty("b").GetInt32());
        Assert.Equal(Hash, Read<string>(Hash));
    }

    [Theory]
    [InlineData("""{"visits":"many"}""")]
    [InlineData("""{"visits":""}""")]
    [InlineData("""{"visits":"1,\"Admin\":true"}""")]
    [InlineData("""{"admin":"2"}""")]
    [InlineData("""{"tags":"a,b"}""")]
    [InlineData("""{"name":{"base64":"/w=="}}""")]
    [InlineData("[]")]
    public void Field_that_does_not_fit_its_member_should_fail_the_read(string hash) =>
        Assert.Throws<AkkaKvException>(() => Read<User>(hash));

    [Fact]
    public void Update_should_keep_other_fields_and_the_existing_names()
    {
        const string Hash = """{"other":"kept","name":"Ann","admin":"false","visits":"3","level":"0"}""";

        var updated = Write(Read<User>(Hash) with { Name = null, Admin = true, Visits = 4, Tags = ["a"], Photo = [0xff] }, Hash);

        Assert.Equal("""{"other":"kept","admin":"true","visits":"4","level":"0","Tags":"[\"a\"]","Photo":{"base64":"/w=="}}""", updated);
    }

    [Fact]
    public void Update_with_a_dictionary_should_replace_the_fields()
    {
        Assert.Equal("""{"b":"2"}""", Write(new Dictionary<string, int> { ["b"] = 2 }, """{"a":"1"}"""));
        Assert.Throws<NotSupportedException>(() => Write(5, """{"a":"1"}"""));
    }

    [Fact]
    public void Hash_should_not_use_a_custom_serializer() =>
        Assert.Equal(3, ValueCodec.Decode<User>(new Unusable(), default, """{"visits":"3"}"""u8.ToArray(), HashValue.ContentType).Visits);

    private static T Read<T>(string hash) => ValueCodec.Decode<T>(Serializer, default, Encoding.UTF8.GetBytes(hash), HashValue.ContentType);

    private static string Write<T>(T value, string hash) =>
        Encoding.UTF8.GetString(ValueUpdate.Encode(Serializer, new Put("k", hash) { ContentType = HashValue.ContentType }, ObjectOrigins.None, value).Bytes.Span);

    private sealed record User(
        string? Name, int Visits, double? Score, bool Admin, Level Level, List<string>? Tags, byte[]? Photo, DateOnly? Born);

    private sealed class Unusable : AkkaKvSerializer
    {
        public override string ContentType => "application/x-test";

        public override void Serialize<T>(IBufferWriter<byte> target, T value) => throw new InvalidOperationException();

        public override T Deserialize<T>(ReadOnlySpan<byte> source) => throw new InvalidOperationException();
    }
}
