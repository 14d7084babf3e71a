using System.Collections;
using System.Runtime.Serialization;
using System.Xml;
using System.Xml.Linq;
using AkkaKv.Hosting;
using AkkaKv.Testing;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Stj = System.Text.Json.Serialization;

namespace AkkaKv.Protocol.Tests;

public sealed class RejectedValueTests
{
    [Fact]
    public async Task Trees_of_other_libraries_should_be_rejected_at_any_depth()
    {
        await AssertRejectedAsync(JObject.Parse("{amount: 1}"), "JsonNode");
        await AssertRejectedAsync(new JArray(1), "JsonNode");
        await AssertRejectedAsync<object>(new JValue(1), "JsonNode");
        await AssertRejectedAsync<IDictionary<string, JToken?>>(JObject.Parse("{amount: 1}"), "JsonNode");
        await AssertRejectedAsync(new XmlDocument().CreateElement("a"), "string");
        await AssertRejectedAsync(new XElement("a"), "string");
    }

    [Fact]
    public async Task Collections_that_would_lose_a_member_should_be_rejected()
    {
        await AssertRejectedAsync(new Page([1], Total: 7), "'Total'");
        await AssertRejectedAsync(Enumerable.Range(0, 2).GroupBy(number => number).ToList(), "dictionary");

        Assert.Equal("[0,1]"u8, ValueCodec.Encode<object>(AkkaKvSerializer.Default, Numbers(2)).Bytes.Span);

        static IEnumerable<int> Numbers(int count)
        {
            for (var number = 0; number < count; number++) yield return number;
        }
    }

    [Fact]
    public async Task Attributes_that_would_be_disregarded_should_be_rejected()
    {
        await AssertRejectedAsync(new Ignored("a"), "'Secret'");
        await AssertRejectedAsync(new IgnoredDataMember("a"), "'Secret'");
        await AssertRejectedAsync(new OptIn("a", "b"), "'Secret'");
        await AssertRejectedAsync(new Renamed("a"), "[JsonPropertyName]");
        await AssertRejectedAsync(new Converted(new Version(1, 2)), "[JsonConverter]");
        await AssertRejectedAsync(new Extended([]), "[JsonExtensionData]");
        await AssertRejectedAsync(new WithPrivateMember(), "'Balance'");
    }

    [Fact]
    public void Attributes_that_agree_with_the_stored_JSON_should_be_accepted() => Assert.Equal(
        """{"Id":1,"customer":"a","Shown":"c"}"""u8, ValueCodec.Encode(AkkaKvSerializer.Default, new ForBoth(1, "a", "b", "c")).Bytes.Span);

    [Fact]
    public async Task Objects_of_the_client_should_be_rejected()
    {
        await using var kv = new InMemoryAkkaKv();
        var written = await kv.PutAsync("k", 1);
        var entry = await kv.GetEntryAsync<int>("k");
        await AssertRejectedAsync(entry, "of the client");
        await AssertRejectedAsync(await kv.UpdateAsync<int>("k", (_, update) => update.Abort()), "of the client");

        object[] values = [written, new AkkaKvWriteOptions(), new AkkaKvReadOptions(), new Put("k", "1"), new ValueRead<int>("k", true, 1)];
        foreach (var value in values) await Assert.ThrowsAsync<NotSupportedException>(() => kv.PutAsync("k", value));
        await Assert.ThrowsAsync<ArgumentException>(() => kv.PutAsync("k", new ValueTask<int>(1)));
        await Assert.ThrowsAsync<NotSupportedException>(() => kv.PutAsync("k", new Box<Task<int>>(Task.FromResult(1))));

        await kv.PutAsync("siblings", entry.Siblings);
        Assert.Equal(["1", "[1]"], (await kv.GetManyAsync<string>(["k", "siblings"])).Values);
    }

    [Fact]
    public async Task Every_decoding_error_should_have_the_documented_type_and_name_its_key()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["k"]);
        await kv.PutAsync("k", """{"Count":-1}""");
        await kv.SetFieldAsync("k/map", "field", new { Count = -1 });
        var change = await kv.WatchPrefixAsync<Validated>("k", new AkkaKvWatchOptions { IncludesExisting = true })
            .FirstAsync(change => change.Key == "k");
        Assert.True(change.Entry.Exists);
        Func<Task>[] reads =
        [
            () => kv.GetValueAsync<Validated>("k"),
            () => kv.GetValueAsync<IDisposable>("k"),
            () => kv.GetValueAsync<JObject>("k"),
            () => kv.GetManyAsync<Validated>(["k"]),
            () => kv.UpdateAsync<Validated>("k", value => value!),
            () => kv.TransactAsync(tx => tx.GetValueAsync<Validated>("k")),
            () => Task.FromResult(change.Value),
        ];

        foreach (var read in reads) Assert.Equal("k", (await Assert.ThrowsAnyAsync<AkkaKvRequestException>(read)).Key);
        var error = await Assert.ThrowsAnyAsync<AkkaKvRequestException>(() => kv.GetMapAsync<Validated>("k/map"));
        Assert.Equal("k/map", error.Key);
        Assert.IsType<ArgumentOutOfRangeException>(error.InnerException);
    }

    private static async Task AssertRejectedAsync<T>(T value, string advice)
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["k"]);
        Func<Task>[] writes =
        [
            () => kv.PutAsync("k", value),
            () => kv.PutAsync("k", new Box<List<T>>([value])),
            () => kv.SetFieldAsync("k", "field", value),
            () => kv.UpdateAsync<T>("k", _ => value),
            () => kv.TransactAsync(tx => tx.UpdateAsync<T>("k", _ => value)),
        ];

        foreach (var write in writes)
            Assert.Contains(advice, (await Assert.ThrowsAsync<NotSupportedException>(write)).Message, StringComparison.Ordinal);
        Assert.Null(await kv.GetValueAsync<string>("k"));
    }

    private sealed record Box<T>(T Value);

    private sealed record Page(List<int> Items, int Total) : IEnumerable<int>
    {
        public IEnumerator<int> GetEnumerator() => Items.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    private sealed record Ignored([property: JsonIgnore] string Secret);

    private sealed record IgnoredDataMember([property: IgnoreDataMember] string Secret);

    [JsonObject(MemberSerialization.OptIn)]
    private sealed record OptIn([property: JsonProperty] string Name, string Secret);

    private sealed record Renamed([property: JsonProperty("customer")] string Name);

    private sealed record Converted([property: JsonConverter(typeof(Newtonsoft.Json.Converters.VersionConverter))] Version Version);

    private sealed record Extended([property: JsonExtensionData] Dictionary<string, object> Rest);

    private sealed class WithPrivateMember
    {
        public int Id { get; set; }

        [JsonProperty]
        internal int Balance { get; set; }
    }

    private sealed record ForBoth(
        [property: JsonProperty("id")] int Id,
        [property: JsonProperty("customer"), Stj.JsonPropertyName("customer")] string Name,
        [property: JsonIgnore, Stj.JsonIgnore] string Secret,
        [property: JsonIgnore, Stj.JsonInclude] string Shown);

    private sealed class Validated(int count)
    {
        public int Count { get; } = count >= 0 ? count : throw new ArgumentOutOfRangeException(nameof(count));
    }
}
