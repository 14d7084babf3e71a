using System.Text;
using System.Text.Json;
using CsCheck;

namespace AkkaKv.Protocol.Tests;

public sealed class HashValueTests
{
    private static readonly string[] NameParts = ["a", "b", "é", "😀", "\"", "\\", "\n", "$base64:", "QQ=="];

    private static readonly Gen<byte[]> AnyBytes = Gen.OneOf(
        Gen.Byte.Array[0, 6],
        Gen.Byte[0, 127].Array[0, 6],
        Gen.Int[0, NameParts.Length - 1].Array[0, 3].Select(indexes => Bytes(string.Concat(indexes.Select(index => NameParts[index])))));

    [Fact]
    public void Encoding_should_match_the_specification()
    {
        var hash = new HashValue();
        hash.Set(Bytes("name"), Bytes("Zoë 😀 <b>"));
        hash.Set(Bytes("quote\u0001"), Bytes("\"a\\b\"\t\r\n"));
        hash.Set(Bytes("data"), new byte[] { 0, 1, 2 });
        hash.Set(new byte[] { 255 }, new byte[] { 254 });
        hash.Set(Bytes("$base64:"), default);

        Assert.Equal(
            """{"name":"Zoë 😀 <b>","quote\u0001":"\"a\\b\"\t\r\n","data":{"base64":"AAEC"},"""
            + "\"$base64:/w==\":{\"base64\":\"/g==\"},\"$base64:JGJhc2U2NDo=\":\"\"}",
            Encoding.UTF8.GetString(hash.Encode()!));
    }

    [Fact]
    public void Any_changes_should_match_an_ordered_dictionary_and_survive_a_round_trip() =>
        Gen.Select(AnyBytes, AnyBytes, Gen.Int[0, 9]).Array[0, 60].Sample(steps =>
        {
            var (hash, model) = (new HashValue(), new OrderedDictionary<string, string>());
            foreach (var (name, value, choice) in steps)
            {
                if (choice == 0) hash = Decode(hash.Encode()!);
                else if (choice <= 3) Assert.Equal(model.Remove(Hex(name)), hash.Remove(name));
                else Assert.Equal(!model.ContainsKey(Hex(name)), hash.Set(name, value));
                if (choice > 3) model[Hex(name)] = Hex(value);
            }

            var json = hash.Encode()!;
            using var document = JsonDocument.Parse(json);
            Assert.Equal((model.Count, model.Count), (hash.Count, document.RootElement.EnumerateObject().Count()));
            Assert.Equal(model.ToList(), Decode(json).Fields.Select(field => KeyValuePair.Create(Hex(field.Name), Hex(field.Value))));
            Assert.Equal(json, hash.Encode(json.Length));
            Assert.Null(hash.Encode(json.Length - 1));
        });

    [Fact]
    public void Damaged_JSON_should_never_throw()
    {
        var json = Bytes("""{"a":"\u00e9\ud83d\ude00","$base64:/w==":{"base64":"AAEC"},"n":-1.5e3,"t":true}""");
        for (var position = 0; position < json.Length; position++)
        {
            Assert.False(HashValue.TryDecode(json.AsMemory(0, position), out _, out _));
            foreach (var code in "\0\"\\{}[]:, 0d="u8)
            {
                byte[] damaged = [.. json[..position], code, .. json[(position + 1)..]];
                if (HashValue.TryDecode(damaged, out var hash, out _)) Assert.Equal(hash.Count, Decode(hash.Encode()!).Count);
            }
        }
    }

    [Fact]
    public void Handwritten_JSON_should_be_read_as_text_and_keep_its_types()
    {
        var hash = Decode(
            Bytes("\uFEFF {\n \"age\": 4.20e1,\n \"ok\":true, \"\\u00e9\":\"\\/\", \"b\":{ \"base64\" : \"\\u0051Q==\" } }\n"));

        Assert.Equal(
            ["age=4.20e1", "ok=true", "é=/", "b=A"],
            hash.Fields.Select(field => $"{Encoding.UTF8.GetString(field.Name.Span)}={Encoding.UTF8.GetString(field.Value.Span)}"));
        hash.Remove(Bytes("é"));
        hash.Set(Bytes("b"), Bytes("1"));
        Assert.Equal("""{"age": 4.20e1,"ok":true,"b":"1"}""", Encoding.UTF8.GetString(hash.Encode()!));
    }

    [Theory]
    [InlineData("", "not valid JSON")]
    [InlineData("[]", "not a JSON object")]
    [InlineData("{} {}", "not valid JSON")]
    [InlineData("""{"a":"1",}""", "not valid JSON")]
    [InlineData("""{"a":"\ud800"}""", "not valid JSON")]
    [InlineData("""{"a":"1","b":null}""", "field 2 is not")]
    [InlineData("""{"a":[1]}""", "field 1 is not")]
    [InlineData("""{"a":{}}""", "field 1 is not")]
    [InlineData("""{"a":{"base64":"?"}}""", "field 1 is not")]
    [InlineData("""{"a":{"base64":"QQ==","b":1}}""", "field 1 is not")]
    [InlineData("""{"$base64:?":"1"}""", "is not Base64")]
    [InlineData("""{"A":"1","$base64:QQ==":"2"}""", "field 2 repeats")]
    public void Invalid_hash_should_be_described(string json, string expected)
    {
        Assert.False(HashValue.TryDecode(Bytes(json), out _, out var error));
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public void Text_in_another_encoding_should_be_invalid() =>
        Assert.False(HashValue.TryDecode(Encoding.Latin1.GetBytes("""{"a":"é"}"""), out _, out _));

    [Theory]
    [InlineData("application/vnd.akkakv.hash+json", true)]
    [InlineData("Application/VND.AkkaKv.Hash+JSON ; charset=utf-8", true)]
    [InlineData("application/vnd.akkakv.hash+json2", false)]
    [InlineData("application/json", false)]
    [InlineData("", false)]
    public void Content_type_should_identify_a_hash(string contentType, bool expected) =>
        Assert.Equal(expected, HashValue.IsHash(contentType));

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Hex(ReadOnlyMemory<byte> bytes) => Convert.ToHexString(bytes.Span);

    private static HashValue Decode(byte[] json)
    {
        Assert.True(HashValue.TryDecode(json, out var hash, out var error), error);
        return hash;
    }
}
