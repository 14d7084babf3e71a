using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed partial class LosslessJsonTests
{
    [Fact]
    public void Tuples_and_fields_should_round_trip_at_any_depth()
    {
        AssertRoundTrip((1, "a"));
        AssertRoundTrip((1, 2, 3, 4, 5, 6, 7, 8, (9, "b")));
        AssertRoundTrip(Tuple.Create(1, "a"));
        AssertRoundTrip(new Box<(int, string)?>((1, "a")));
        AssertRoundTrip(new Vector3(1, 2, 3));
        AssertRoundTrip(new Dictionary<string, List<Fields>> { ["a"] = [new Fields { Number = 7 }] });
    }

    [Fact]
    public void Read_only_members_should_be_restored()
    {
        AssertRoundTrip(new Money(5, "EUR"));
        var order = new RushOrder();
        order.Add(new Money(5, "EUR"));
        var copy = RoundTrip(order);
        Assert.Equal((order.Id, 1), (copy.Id, copy.Revision));
        Assert.Equal(order.Prices, copy.Prices);
    }

    [Fact]
    public void Custom_and_generated_options_should_keep_fields_too()
    {
        var value = new Box<(int, string)>((1, "a"));
        Assert.Equal(value, RoundTrip(value, AkkaKvSerializer.Json(new JsonSerializerOptions(JsonSerializerDefaults.Web))));
        Assert.Equal(value, RoundTrip(value, AkkaKvSerializer.Json(Generated.Default.Options)));
    }

    [Fact]
    public async Task Values_that_would_lose_data_should_be_rejected_before_they_are_stored()
    {
        await using var kv = new InMemoryAkkaKv();
        await AssertRejectedAsync<Animal>(new Dog("Rex", "collie"));
        await AssertRejectedAsync(new BigInteger(5));
        await AssertRejectedAsync(new Complex(1, 2));
        await AssertRejectedAsync(new Stack<int>([1, 2]));
        await AssertRejectedAsync(ImmutableStack.Create(1, 2));
        await AssertRejectedAsync(new StringBuilder("a"));
        await AssertRejectedAsync(new Page { Total = 7 });
        await AssertRejectedAsync(new Opaque(7));
        await Assert.ThrowsAsync<ArgumentException>(() => kv.PutAsync("k", new Box<string>("\uD800")));
        await Assert.ThrowsAsync<ArgumentException>(() => kv.PutAsync("k", new Dictionary<string, int> { ["\uD800"] = 1 }));
        Assert.Null(await kv.GetValueAsync<string>("k"));

        async Task AssertRejectedAsync<T>(T value)
        {
            var error = await Assert.ThrowsAsync<NotSupportedException>(() => kv.PutAsync("k", value));
            Assert.Contains("loses", error.Message, StringComparison.Ordinal);
            await Assert.ThrowsAsync<NotSupportedException>(() => kv.PutAsync("k", new Box<List<T>>([value])));
        }
    }

    [Fact]
    public void Values_without_fields_should_keep_their_JSON()
    {
        object[] values =
        [
            new { Name = "é<😀", Missing = (string?)null, When = DateTimeOffset.UnixEpoch, Day = DayOfWeek.Monday, Bytes = new byte[2] },
            new { },
            new Dog("Rex", "collie"),
            new RushOrder(),
            new Dictionary<string, object?> { ["a"] = ImmutableArray.Create(1), ["b"] = KeyValuePair.Create(1, "x"), ["c"] = null },
            new Dictionary<object, int> { ["a"] = 1 },
            Enumerable.Range(0, 3).Select(number => new Box<int?>(number)),
            JsonNode.Parse("""{"a":[1,"b"]}""")!,
        ];
        Assert.All(values, value =>
            Assert.Equal(JsonSerializer.SerializeToUtf8Bytes(value), ValueCodec.Encode(AkkaKvSerializer.Default, value).Bytes.ToArray()));
    }

    [Fact]
    public void Values_stored_by_earlier_releases_should_stay_readable()
    {
        Assert.Equal((0, null), AkkaKvSerializer.Default.Deserialize<(int, string?)>("{}"u8));
        Assert.Equal(0, AkkaKvSerializer.Default.Deserialize<Fields>("{}"u8).Number);
        Assert.Equal(2, AkkaKvSerializer.Default.Deserialize<Stack<int>>("[2,1]"u8).Count);
        Assert.Equal(3, AkkaKvSerializer.Default.Deserialize<Order>("""{"Revision":3,"Currencies":["EUR"]}"""u8).Revision);
    }

    private static void AssertRoundTrip<T>(T value) => Assert.Equal(value, RoundTrip(value));

    private static T RoundTrip<T>(T value, AkkaKvSerializer? serializer = null)
    {
        serializer ??= AkkaKvSerializer.Default;
        return serializer.Deserialize<T>(ValueCodec.Encode(serializer, value).Bytes.Span);
    }

    private sealed record Box<T>(T Value);

    private record Animal(string Name);

    private sealed record Dog(string Name, string Breed) : Animal(Name);

    private sealed record Fields
    {
        public required int Number;
    }

    private readonly struct Money(int amount, string currency)
    {
        public readonly int Amount = amount;

        public string Currency { get; } = currency;
    }

    private class Order
    {
        public Guid Id { get; } = Guid.NewGuid();

        public int Revision { get; private set; }

        public List<Money> Prices { get; } = [];

        public int Total => Prices.Sum(price => price.Amount);

        /// <summary>System.Text.Json cannot construct this type.</summary>
        public System.Collections.ObjectModel.ReadOnlyCollection<string> Currencies { get; } = new(["EUR"]);

        public void Add(Money price)
        {
            Prices.Add(price);
            Revision++;
        }
    }

    private sealed class RushOrder : Order;

    private sealed class Page : List<int>
    {
        public int Total { get; set; }
    }

    private sealed class Opaque(int secret)
    {
        public int Reveal() => secret;
    }

    [JsonSerializable(typeof(Box<(int, string)>))]
    private sealed partial class Generated : JsonSerializerContext;
}
