using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using AkkaKv.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Protocol.Tests;

/// <summary>Types and JSON that were written for plain System.Text.Json, by earlier releases or by other programs.</summary>
public sealed partial class JsonCompatibilityTests
{
    private static readonly AkkaKvSerializer Web = AkkaKvSerializer.Json(JsonSerializerOptions.Web);

    [Fact]
    public void Fields_that_refer_back_should_be_omitted()
    {
        var invoice = new Invoice();
        invoice.Lines.AddRange([new Line { Price = 1, Parent = invoice }, new Line { Price = 2, Parent = invoice }]);

        Assert.Equal(JsonSerializer.Serialize(invoice), Write(invoice));
        Assert.Equal("""{"Price":2}""", Write(invoice.Lines[1]));
        Assert.Equal("""{"Price":3,"Parent":{"Lines":[]}}""", Write(new Line { Price = 3, Parent = new Invoice() }));
    }

    [Fact]
    public void Fields_with_data_should_be_kept_if_their_content_refers_back()
    {
        var root = new Folder();
        root.Children.Add(new Folder { Owner = root });

        Assert.Equal("""{"Owner":null,"Children":[{"Owner":null,"Children":[]}]}""", Write(root));
    }

    [Fact]
    public void Cycle_of_properties_should_be_rejected_without_affecting_later_writes()
    {
        var folder = new Folder();
        folder.Owner = folder;
        Assert.Throws<JsonException>(() => Write(folder));

        folder.Owner = null;
        Assert.Single(Read<Folder>(Write(new Folder { Children = [folder] })).Children);
    }

    [Fact]
    public void Fields_that_hold_no_data_should_be_omitted_and_keep_their_initial_values()
    {
        Assert.Equal("""{"Name":"a","Attempts":2}""", Write(new Job { Name = "a", Attempts = 2 }));
        var job = Read<Job>("""{"Name":"a","Attempts":2}""");
        Assert.Equal((2, typeof(object)), (job.Attempts, job.Gate.GetType()));
        Assert.NotNull(job.OnDone);
    }

    [Fact]
    public void Field_whose_data_cannot_be_read_back_should_be_rejected() =>
        Assert.Throws<NotSupportedException>(() => Write(new Holder { Content = new Text { Value = "a" } }));

    [Fact]
    public void Field_should_yield_to_a_property_with_the_same_JSON_name()
    {
        foreach (var serializer in new[] { Web, AkkaKvSerializer.Json(GeneratedWeb.Default.Options) })
        {
            Assert.Equal("""{"count":3,"other":4}""", Write(new Counter { Count = 3, Other = 4 }, serializer));
            Assert.Equal(3, Read<Counter>("""{"count":3}""", serializer).Count);
        }

        Assert.Equal(3, Read<Constructed>(Write(new Constructed(3))).Count);
        Assert.Throws<NotSupportedException>(() => Write(new Exposed { count = 3 }, Web));
    }

    [Fact]
    public void Read_only_members_should_keep_their_comparers_and_handlers()
    {
        var basket = new Basket();
        basket.Prices["Apple"] = 2;
        basket.Tags.Add("Fruit");
        basket.Items.Add("apple");
        basket.Note.Value = "gift";

        var copy = Read<Basket>(Write(basket));

        Assert.Equal(Write(basket), Write(copy));
        Assert.Equal((2, true, 1), (copy.Prices["APPLE"], copy.Tags.Contains("FRUIT"), copy.Units["KG"]));
        copy.Items.Add("pear");
        copy.Note.Value = "none";
        Assert.Equal(4, copy.Changes);
        Assert.Equal(2, copy.History.Count);
    }

    [Fact]
    public void Stored_items_should_be_read_whole_even_if_the_comparer_equates_them()
    {
        var basket = Read<Basket>("""{"Prices":{"a":1,"A":2},"Tags":["b","B"]}""");
        Assert.Equal((2, 2), (basket.Prices.Count, basket.Tags.Count));
    }

    [Fact]
    public void Shared_default_collection_should_not_be_modified()
    {
        Assert.Equal(["a"], Read<Basket>("""{"Shared":["a"]}""").Shared);
        Assert.Empty(new Basket().Shared);
    }

    [Fact]
    public void Plain_JSON_should_follow_only_the_rules_of_System_Text_Json()
    {
        var plain = AkkaKvSerializer.PlainJson();
        Assert.Equal("""{"Name":"a"}""", Write(new Job { Name = "a", Attempts = 2 }, plain));
        Assert.Equal("{}", Write<IContent>(new Text { Value = "a" }, plain));
        Assert.Equal("\"AQID\"", Write(new byte[] { 1, 2, 3 }.AsMemory(), plain));
        Assert.Empty(Read<Basket>("""{"Items":["a"]}""", plain).Items);
        Assert.Equal("""{"count":3}""", Write(new Counter { Count = 3 }, AkkaKvSerializer.PlainJson(JsonSerializerOptions.Web)));
    }

    [Theory]
    [InlineData("""{"maxItems":5,"nested":{"Key":[{"maxItems":6}]}}""")]
    [InlineData("""{"max_items":5,"NESTED":{"Key":[{"max-items":6}]}}""")]
    [InlineData("""{"MaxItems":5,"maxItems":9,"Nested":{"Key":[{"maxitems":9,"MaxItems":6}]}}""")]
    [InlineData("""{"\u006daxItems":5,"unknown":{"maxItems":9},"nested":{"Key":[{"maxItems":6}]}}""")]
    public void Names_from_other_writers_should_match_unless_the_exact_name_is_present(string json)
    {
        var settings = Read<Settings>(json);
        Assert.Equal((5, 6), (settings.MaxItems, settings.Nested!["Key"][0].MaxItems));
    }

    [Fact]
    public void Names_that_differ_only_in_case_should_stay_distinct()
    {
        const string json = """{"Id":1,"ID":2,"Node":{"a":1,"A":2},"id":3}""";
        Assert.Equal(json, Write(Read<Similar>(json)));
    }

    [Fact]
    public async Task Byte_buffers_should_be_stored_unchanged_and_still_be_read_from_JSON()
    {
        await using var kv = new InMemoryAkkaKv();
        byte[] bytes = [1, 2, 3];
        await kv.PutAsync("memory", bytes.AsMemory());
        await kv.PutAsync("segment", new ArraySegment<byte>([0, 1, 2, 3, 4], 1, 3));
        await kv.SendAsync(new Put("old memory", "\"AQID\"") { ContentType = "application/json" });
        await kv.SendAsync(new Put("old segment", "[1,2,3]") { ContentType = "application/json" });
        await kv.PutAsync("text", "[1,2,3]"u8.ToArray().AsMemory());

        Assert.Equal(bytes, await kv.GetValueAsync<byte[]>("memory"));
        Assert.Equal(bytes, await kv.GetValueAsync<byte[]>("segment"));
        foreach (var key in (string[])["memory", "old memory"]) Assert.Equal(bytes, (await kv.GetValueAsync<Memory<byte>>(key))!.Value.ToArray());
        foreach (var key in (string[])["segment", "old segment"])
            Assert.Equal(bytes, (await kv.GetEntryAsync<ArraySegment<byte>?>(key)).Value!.Value.ToArray());
        Assert.Equal(7, (await kv.GetValueAsync<ArraySegment<byte>>("text"))!.Value.Count);
    }

    private static string Write<T>(T value, AkkaKvSerializer? serializer = null) =>
        Encoding.UTF8.GetString(ValueCodec.Encode(serializer ?? AkkaKvSerializer.Default, value).Bytes.Span);

    private static T Read<T>(string json, AkkaKvSerializer? serializer = null) =>
        (serializer ?? AkkaKvSerializer.Default).Deserialize<T>(Encoding.UTF8.GetBytes(json));

    private sealed class Invoice
    {
        public List<Line> Lines { get; set; } = [];
    }

    private sealed class Line
    {
        public Invoice? Parent;

        public int Price { get; set; }
    }

    private sealed class Folder
    {
        public List<Folder> Children = [];

        public Folder? Owner { get; set; }
    }

    private sealed class Job
    {
        public readonly object Gate = new();
        public int Attempts;
        public Action OnDone = () => { };
        public List<Func<int>> Steps = [() => 1];
        public Task Running = Task.CompletedTask;
        public CancellationToken Stopping = new(canceled: true);
        public Stream Output = Stream.Null;
        public Type Kind = typeof(Job);
        public ILogger Log = NullLogger.Instance;

        public string? Name { get; set; }
    }

    private interface IContent;

    private sealed class Holder
    {
        public IContent? Content;
    }

    private sealed class Text : IContent
    {
        public event Action? Changed;

        public string? Value
        {
            get;
            set
            {
                field = value;
                Changed?.Invoke();
            }
        }
    }

    private sealed class Counter
    {
        public int count;
        public int Other;

        public int Count { get => count; set => count = value; }
    }

    private sealed class Constructed(int count)
    {
        public readonly int count = count;

        public int Count => count;
    }

    private sealed class Exposed
    {
        public int count;

        public int Count => count;
    }

    private sealed class Basket
    {
        private static readonly List<string> Defaults = [];

        public Basket()
        {
            Items.CollectionChanged += (_, change) =>
            {
                Changes++;
                History.Add($"{change.NewItems![0]}");
            };
            Note.Changed += () => Changes++;
        }

        public int Changes { get; set; }

        public List<string> History { get; } = [];

        public ObservableCollection<string> Items { get; } = [];

        public Text Note { get; } = new();

        public Dictionary<string, int> Prices { get; } = new(StringComparer.OrdinalIgnoreCase);

        public HashSet<string> Tags { get; private set; } = new(StringComparer.OrdinalIgnoreCase) { "new" };

        public ImmutableDictionary<string, int> Units { get; } =
            ImmutableDictionary.Create<string, int>(StringComparer.OrdinalIgnoreCase).Add("kg", 1);

        public List<string> Shared { get; } = Defaults;
    }

    private sealed record Settings(int MaxItems, Dictionary<string, List<Settings>>? Nested);

    private sealed class Similar
    {
        public int Id { get; set; }

        public int ID { get; set; }

        public JsonObject? Node { get; set; }

        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Counter))]
    private sealed partial class GeneratedWeb : JsonSerializerContext;
}
