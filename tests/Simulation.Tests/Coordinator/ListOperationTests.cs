using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.ListingCluster;

namespace AkkaKv.Simulation.Tests;

/// <summary>Listings from the key indexes. Every key is on only two of its three owners, so a listing without a quorum misses some.</summary>
public sealed class ListOperationTests
{
    private static readonly ReplicaRefusal Down = new(RefusalReason.Unreachable, "the lane is closed");
    private static readonly ReplicaRefusal Building = new(RefusalReason.IndexNotReady, "its key index is being built (37% done)");

    [Theory]
    [InlineData(3, 1)]
    [InlineData(7, 2)]
    [InlineData(20, 3)]
    [Trait("Category", "Slow")]
    public void Listing_should_return_each_live_key_of_its_range_once_and_in_order(int nodes, int seed)
    {
        var (cluster, random) = (new ListingCluster(nodes, partitions: 64, seed), new Random(seed));
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        for (var write = 0; write < 1_500; write++)
        {
            var (key, value, fate) = (Key(), $"value {write}", random.Next(4));
            cluster.Write(key, fate == 0 ? null : value, expiresAt: fate == 1 ? 1 : null);
            if (fate < 2) model.Remove(key);
            else model[key] = value;
        }

        for (var listing = 0; listing < 60; listing++)
        {
            var (prefix, from, until) = (Key()[..random.Next(2)], random.Next(2) == 0 ? "" : Key(), random.Next(2) == 0 ? "" : Key());
            var request = new ListKeys(prefix) { From = Bytes(from), Until = Bytes(until), Limit = 1 << random.Next(10) };

            var rows = cluster.Pages(request).SelectMany(page => page.Rows);

            Assert.Equal(
                model.Where(row => row.Key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(row.Key, from) >= 0
                    && (until.Length == 0 || string.CompareOrdinal(row.Key, until) < 0)),
                rows.Select(row => KeyValuePair.Create(Text(row.Key), Text(row.Row.Value))));
        }

        string Key() => new(random.GetItems("abcde".AsSpan(), random.Next(1, 6)));
    }

    [Fact]
    public void Listing_of_200_nodes_should_take_one_round_and_read_only_the_keys_that_it_returns()
    {
        var cluster = new ListingCluster(nodes: 200, partitions: 4096);
        var keys = Write(cluster, 20_000);
        cluster.Silent.UnionWith([Replica(5), Replica(50)]);
        var indexed = 0;
        cluster.Script = (_, _, reply) =>
        {
            indexed += (reply as ReplicaKeys)?.Keys.Length ?? 0;
            return reply;
        };

        foreach (var (limit, indexLimit) in new[] { (10, 1_500), (1_000, 8_000) })
        {
            cluster.Sent.Clear();
            indexed = 0;

            var page = Assert.IsType<KeyPage>(cluster.Ask(new ListKeys { From = Bytes(keys[7_000]), Limit = limit }));

            Assert.Equal(keys.Skip(7_000).Take(limit), page.Rows.Select(row => Text(row.Key)));
            Assert.Equal(200, cluster.Sent.Count(sent => sent.Request is ReplicaKeyScan));
            Assert.InRange(cluster.Sent.Count(sent => sent.Request is ReplicaRead), 2 * limit, 2.2 * limit);
            Assert.InRange(indexed, limit, indexLimit);
        }
    }

    [Fact]
    public void Last_page_should_have_no_cursor_even_if_it_is_full()
    {
        var cluster = new ListingCluster();
        Write(cluster, 10);

        Assert.Equal([5, 5], cluster.Pages(new ListKeys { Limit = 5 }).Select(page => page.Rows.Length));
    }

    [Fact]
    public void Listing_should_not_advance_beyond_the_shortest_page()
    {
        var cluster = new ListingCluster();
        var keys = Write(cluster, 100);
        cluster.Script = (node, _, reply) =>
            node == Replica(3) ? Down
            : node == Replica(2) && reply is ReplicaKeys { Keys.Length: > 2 } page ? new ReplicaKeys(page.Keys[..2], IsEnd: false)
            : reply;

        Assert.Equal(keys, cluster.Keys(new ListKeys()));
    }

    [Fact]
    public void Listing_should_need_its_quorum_in_every_partition()
    {
        var cluster = new ListingCluster(nodes: 8);
        var keys = Write(cluster, 200);

        cluster.Script = (node, _, reply) => node == Replica(2) || node == Replica(6) ? Down : reply;
        Assert.Equal(keys, cluster.Keys(new ListKeys()));
        Assert.Equal(new NotEnoughReplicas(3, 2) { Level = Consistency.All }, cluster.Ask(new ListKeys { R = Consistency.All }));

        cluster.Script = (node, _, reply) => node == Replica(2) || node == Replica(3) ? Down : reply;
        Assert.Equal(new NotEnoughReplicas(2, 1), cluster.Ask(new ListKeys()));
        Assert.IsType<KeyPage>(cluster.Ask(new ListKeys { R = Consistency.One }));

        cluster.Script = (_, _, reply) => reply;
        cluster.Silent.UnionWith([Replica(2), Replica(3)]);
        Assert.Equal(new RequestTimeout(1, 2), cluster.Ask(new ListKeys()));
    }

    [Fact]
    public void Listing_should_name_the_nodes_without_an_index_only_if_it_needs_them()
    {
        var cluster = new ListingCluster();
        var keys = Write(cluster, 20);
        LoseIndexes(cluster, 2);
        Assert.Equal(keys, cluster.Keys(new ListKeys()));

        LoseIndexes(cluster, 2, 3);

        var failure = Assert.IsType<IndexNotReady>(cluster.Ask(new ListKeys()));
        Assert.Equal([$"n2 reports that {Building.Detail}", $"n3 reports that {Building.Detail}"], failure.Reason.Split(", and ").Order());
    }

    [Fact]
    public void Node_should_not_count_for_the_partitions_in_which_it_has_lost_rows()
    {
        var cluster = new ListingCluster();
        var keys = Write(cluster, 20);
        var ring = cluster.Coordinator.Ring!;

        cluster.Script = (node, _, reply) => Losing(reply, partition: (int)node.Value);
        Assert.Equal(keys, cluster.Keys(new ListKeys()));

        cluster.Script = (node, _, reply) => Losing(reply, partition: node == Replica(1) ? 1 : 2);
        Assert.Equal(new NotEnoughReplicas(2, 1), cluster.Ask(new ListKeys()));

        ReplicaReply Losing(ReplicaReply reply, int partition) =>
            reply is ReplicaKeys page ? page with { Lost = [new LostTokens(ring.StartOf(partition), ring.StartOf(partition))] } : reply;
    }

    [Fact]
    public void Page_should_end_before_a_key_that_cannot_be_read()
    {
        var cluster = new ListingCluster();
        var keys = Write(cluster, 20);
        cluster.Script = (_, request, reply) => request is ReplicaRead read && Text(read.Key) == keys[7] ? Down : reply;

        var page = Assert.IsType<KeyPage>(cluster.Ask(new ListKeys()));

        Assert.Equal((7, keys[7]), (page.Rows.Length, Text(page.Next)));
        Assert.IsType<NotEnoughReplicas>(cluster.Ask(new ListKeys { From = page.Next }));
    }

    [Fact]
    public void Page_should_end_with_its_rows_when_half_of_its_time_has_passed()
    {
        var cluster = new ListingCluster();
        var keys = Write(cluster, 500);
        cluster.Script = (_, request, reply) =>
        {
            if (request is ReplicaRead read && Text(read.Key) == keys[200]) cluster.Silent.UnionWith([Replica(2), Replica(3)]);
            return reply;
        };

        var began = cluster.Coordinator.Now;
        var page = Assert.IsType<KeyPage>(cluster.Ask(new ListKeys()));

        Assert.InRange(cluster.Coordinator.Now - began, TimeoutMilliseconds / 2, TimeoutMilliseconds / 2 + 20);
        Assert.Equal(keys[page.Rows.Length], Text(page.Next));
    }

    [Fact]
    public void Page_should_limit_the_keys_that_it_reads_without_finding_a_value()
    {
        var cluster = new ListingCluster();
        for (var key = 0; key < 12_000; key++) cluster.Write($"a{key:D5}", expiresAt: 1);
        cluster.Write("b");

        var first = Assert.IsType<KeyPage>(cluster.Ask(new ListKeys { Limit = 1 }));

        Assert.Empty(first.Rows);
        Assert.InRange(cluster.Sent.Count(sent => sent.Request is ReplicaRead), 1, 2 * (PageDraft.CandidateLimit + 64));
        Assert.Equal(["b"], cluster.Keys(new ListKeys { From = first.Next, Limit = 1 }));
    }

    [Fact]
    public void Page_should_limit_its_size_and_the_values_that_it_reads()
    {
        var cluster = new ListingCluster();
        for (var key = 0; key < 80; key++) cluster.Write($"key{key:D2}", new string('x', 400_000));

        Assert.Equal(2, Assert.IsType<KeyPage>(cluster.Ask(new ListKeys())).Rows.Length);
        Assert.InRange(cluster.Sent.Count(sent => sent.Request is ReplicaRead), 4, 10);

        var pages = cluster.Pages(new ListKeys { OmitsValues = true });
        Assert.Equal((2, 80), (pages.Count, pages.Sum(page => page.Rows.Count(row => row.Row.Value.IsEmpty))));
    }

    [Fact]
    public void Listing_should_omit_reserved_keys()
    {
        var cluster = new ListingCluster();
        cluster.Write("akka-persistence/journal/akkakv-repair-1/0");
        cluster.Write("akka-persistence/journal/cart/0");

        Assert.Equal(["akka-persistence/journal/cart/0"], cluster.Keys(new ListKeys("akka")));
    }

    [Fact]
    public void Ring_change_should_restart_the_round_after_the_rows_so_far()
    {
        var cluster = new ListingCluster();
        var keys = Write(cluster, 300);
        var ring = cluster.Coordinator.Ring!.Document;
        cluster.Script = (_, request, reply) =>
        {
            if (request is ReplicaRead read && Text(read.Key) == keys[150] && cluster.Coordinator.Ring!.Epoch == 1)
                cluster.Coordinator.Ring = new Ring(ring with { Epoch = 2, Partitions = ring.Partitions.SetItem(15, new Partition([2, 1, 0], 2)) });
            return reply;
        };

        var page = Assert.Single(cluster.Pages(new ListKeys()));

        Assert.Equal(keys, page.Rows.Select(row => Text(row.Key)));
        Assert.Equal(6, cluster.Sent.Count(sent => sent.Request is ReplicaKeyScan));
    }

    [Fact]
    public void Scan_of_a_small_prefix_should_use_the_indexes_and_keep_token_order()
    {
        var cluster = new ListingCluster(nodes: 5);
        var keys = Write(cluster, 300).Where(key => key.StartsWith("key001", StringComparison.Ordinal)).OrderBy(Simulation.TokenOf).ToList();

        Assert.Equal(keys, ScanAll(cluster, "key001"));
        Assert.DoesNotContain(cluster.Sent, sent => sent.Request is ReplicaScan);

        // The indexes become unavailable after the first page, and a scan continues from its cursor.
        Assert.Equal(keys, ScanAll(cluster, "key001", afterPage: () => LoseIndexes(cluster, 2, 3)));
        Assert.Contains(cluster.Sent, sent => sent.Request is ReplicaScan);
    }

    [Fact]
    public void Scan_of_a_large_prefix_should_try_the_indexes_only_once()
    {
        var cluster = new ListingCluster();
        var keys = Write(cluster, 100);
        cluster.Script = (_, _, reply) => reply is ReplicaKeys page ? page with { IsEnd = false } : reply;

        Assert.Equal(keys.OrderBy(Simulation.TokenOf), ScanAll(cluster, "key"));
        Assert.Equal(3, cluster.Sent.Count(sent => sent.Request is ReplicaKeyScan));
    }

    [Fact]
    public void Scan_should_not_depend_on_nodes_outside_its_partition()
    {
        var cluster = new ListingCluster(nodes: 8);
        cluster.Silent.UnionWith([Replica(5), Replica(6)]);

        Assert.IsType<ScanPage>(cluster.Ask(new Scan { Prefix = Bytes("key") }));
    }

    private static void LoseIndexes(ListingCluster cluster, params int[] nodes) => cluster.Script =
        (node, request, reply) => request is ReplicaKeyScan && nodes.Any(number => Replica(number) == node) ? Building : reply;

    private static List<string> Write(ListingCluster cluster, int count)
    {
        var keys = Enumerable.Range(0, count).Select(number => $"key{number:D5}").ToList();
        foreach (var key in keys) cluster.Write(key);
        return keys;
    }

    private static List<string> ScanAll(ListingCluster cluster, string prefix, Action? afterPage = null)
    {
        var keys = new List<string>();
        var scan = new Scan { Prefix = Bytes(prefix), Limit = 7 };
        do
        {
            var page = Assert.IsType<ScanPage>(cluster.Ask(scan));
            keys.AddRange(page.Rows.Select(row => Text(row.Key)));
            scan = scan with { Cursor = page.Cursor };
            afterPage?.Invoke();
        }
        while (!scan.Cursor.IsEmpty);

        return keys;
    }
}
