using System.Globalization;
using System.Text;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>Generates orders: JSON documents with 83 properties, of which <c>customer.id</c> is in the middle.</summary>
/// <remarks>An order is a random template with its own IDs, so that the load generator takes little CPU from the servers.</remarks>
internal sealed class OrderValues
{
    public const int JsonBytes = 2_048;
    public const string Field = "customer.id";

    private const int Templates = 4_096;
    private const int LinesOnEachSide = 5;
    private const string OrderMarker = "OOOOOOOOOOOOOOOO", CustomerMarker = "CCCCCCCCCCCCCCCC";

    private readonly (byte[] Bytes, int OrderAt, int CustomerAt)[] _templates;

    /// <param name="encode">Converts JSON to the stored form, which must keep strings as UTF-8.</param>
    public OrderValues(Func<string, byte[]> encode)
    {
        var random = new Random(1);
        _templates =
        [
            .. Enumerable.Range(0, Templates).Select(_ => encode(NewTemplate(random)))
                .Select(bytes => (bytes, PositionOf(OrderMarker, bytes), PositionOf(CustomerMarker, bytes))),
        ];
    }

    /// <summary>The ID of an order or a customer. Consecutive numbers are far apart in the order of their IDs.</summary>
    public static string IdOf(int number) => ((ulong)number * 0x9E3779B97F4A7C15).ToString("x16", CultureInfo.InvariantCulture);

    public byte[] Of(Order order)
    {
        var (template, orderAt, customerAt) = _templates[Random.Shared.Next(Templates)];
        byte[] value = [.. template];
        Encoding.ASCII.GetBytes(IdOf(order.Number), value.AsSpan(orderAt));
        Encoding.ASCII.GetBytes(IdOf(order.Customer), value.AsSpan(customerAt));
        return value;
    }

    private static int PositionOf(string marker, byte[] template) => template.AsSpan().IndexOf(Encoding.ASCII.GetBytes(marker));

    private static string NewTemplate(Random random)
    {
        var order = new Dictionary<string, object>
        {
            ["_id"] = OrderMarker,
            ["status"] = "confirmed",
            ["createdAt"] = 1_700_000_000_000 + random.Next(),
            ["currency"] = "EUR",
            ["lines"] = Lines(),
            ["billing"] = Address(),
            ["customer"] = new { id = CustomerMarker, name = Text(18), email = $"{Text(12)}@example.com", verified = true },
            ["shipping"] = Address(),
            ["backorders"] = Lines(),
            ["total"] = random.Next(100_000) / 100m,
            ["note"] = "",
        };
        order["note"] = Text(JsonBytes - JsonSerializer.Serialize(order).Length);
        return JsonSerializer.Serialize(order);

        string Text(int length) => random.GetString("abcdefghijklmnopqrstuvwxyz ", length);

        object Address() => new { street = Text(24), city = Text(12), postalCode = random.GetString("0123456789", 5), country = "DE" };

        object[] Lines() => [.. Enumerable.Range(0, LinesOnEachSide).Select(_ => Line())];

        object Line() => new
        {
            sku = random.GetHexString(12),
            title = Text(60),
            quantity = random.Next(1, 10),
            price = random.Next(10_000) / 100m,
            gift = random.Next(10) == 0,
            depot = random.Next(100),
        };
    }
}
