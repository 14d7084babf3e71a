using AkkaKv.Protocol.PersistenceWire;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Protocol.Tests;

public sealed class LogRowsTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1000, 1, 2)]
    [InlineData(1000, 1, 5)]
    [InlineData(1000, 9, 10)]
    [InlineData(1000, 1, 19)]
    [InlineData(10_000, 1, 19)]
    [InlineData(1000, 1, 1999)]
    public Task Uneven_rows_should_cost_in_proportion_to_their_number(int rows, int least, int most) =>
        Seeded.RunOnceAsync(1, async random =>
        {
            var cost = await ReplayAsync(rows, _ => random.Next(least, most + 1));

            Assert.InRange(cost.Reads + cost.Listed, rows, 4 * rows);
            Assert.InRange(cost.Requests, 1, rows / 10);
        });

    [Theory]
    [InlineData(2)]
    [InlineData(10)]
    [InlineData(40)]
    public async Task Occasional_large_rows_should_not_multiply_the_reads(int period)
    {
        var cost = await ReplayAsync(1000, row => row % period == 0 ? 500 : 1);

        Assert.InRange(cost.Reads + cost.Listed, 1000, 5000);
        Assert.InRange(cost.Requests, 1, 120);
    }

    [Fact]
    public async Task Equal_rows_should_need_no_listing() => Assert.Equal((19, 1045, 0), await ReplayAsync(1000, _ => 10));

    [Fact]
    public async Task Failed_listing_should_not_be_repeated()
    {
        var listings = 0;

        var cost = await ReplayAsync(200, row => 5 + row % 7, _ =>
        {
            listings++;
            return new IndexNotReady("the index is being built");
        });

        Assert.Equal(1, listings);
        Assert.InRange(cost.Reads, 200, 210);
    }

    [Fact]
    public async Task Rows_that_a_listing_omits_should_still_be_replayed()
    {
        var cost = await ReplayAsync(200, row => 5 + row % 7, page => page with { Rows = [.. page.Rows.Where((_, at) => at % 9 > 0)] });

        Assert.NotEqual(0, cost.Listed);
    }

    /// <summary>Stores a log, and checks that a replay returns exactly its rows.</summary>
    private async Task<(int Requests, int Reads, int Listed)> ReplayAsync(
        int count, Func<int, int> sizeOf, Func<KeyPage, ClientReply>? changePage = null)
    {
        await using var store = new InMemoryAkkaKv();
        (int Requests, int Reads, int Listed) cost = default;
        await using var client = new InterceptingClient(store) { Intercept = CountAsync };
        var settings = new PersistenceSettings();
        var requests = new PersistenceRequests(new ClientStore(client), settings, new WriteIdSource(), TimeProvider.System, () => 0);
        var rows = new LogRows(EventLog.Kind, requests, settings);
        var claim = new LogClaim(1, Guid.NewGuid());
        var written = new List<long>();
        var next = 1L;
        for (var index = 0; index < count; index++)
        {
            written.Add(next);
            next += sizeOf(index);
            var row = new JournalRow(claim, claim, new Entry { Last = next - 1 });
            await store.SendAsync(new Put(rows.KeyOf("cart", written[^1]), row.Encode()));
        }

        Assert.Equal(written, await rows.FromAsync("cart", 1).Select(found => found.Row).ToListAsync());
        output.WriteLine($"{count} rows: {cost.Requests} requests, {cost.Reads} reads, {cost.Listed} listed keys");
        return cost;

        async Task<ClientReply> CountAsync(IClientRequest request)
        {
            var reply = await store.SendAsync(request);
            cost.Requests++;
            if (reply is KeyPage page)
            {
                cost.Listed += page.Rows.Length;
                return changePage?.Invoke(page) ?? page;
            }

            cost.Reads += request is MultiGet many ? many.Gets.Length : 1;
            return reply;
        }
    }
}
