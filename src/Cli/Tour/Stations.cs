using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>The stations of the tour: the steps by which a hash table becomes a distributed store.</summary>
internal static class Stations
{
    public static IReadOnlyList<Station> All { get; } =
    [
        new(
            "server", "One server",
            "A key-value store works like a hash table: you store a value under a key and read it back. One server is enough until it "
            + "fills up or fails.",
            async guide =>
            {
                await guide.RunAsync("put", "key0", "hello");
                await guide.RunAsync("get", "key0");
            },
            "Store a value of your own and read it back."),
        new(
            "ring", "Consistent hashing",
            "Keys are hashed onto a ring of partitions, and each node owns many partitions. When a node joins or leaves, only the "
            + "reassigned partitions move. You can preview the moves before committing them.",
            async guide =>
            {
                await guide.RunAsync("ring");
                guide.Cluster.StartSpare();
                await guide.UntilAsync(KvRequest.Admin("plan"), plan => plan.GetProperty("waiting").GetArrayLength() > 0);
                await guide.RunAsync("cluster", "join", "n4");
                await guide.RunAsync("cluster", "clear");
                await guide.StopAsync(TourCluster.Spare);
            },
            "akkakv ring --partitions lists the owners of each partition."),
        new(
            "copies", "Replication",
            "Each key is stored on three different nodes, so it stays available when one of them fails.",
            async guide =>
            {
                await guide.RunAsync("put", "key0", "three copies");
                await guide.WaitForReplicasAsync("key0");
                await guide.RunAsync("explain", "key0");
                var owner = (await guide.OwnersAsync("key0"))[0];
                await guide.KillAsync(owner);
                await guide.RunAsync("get", "key0");
                await guide.StartAsync(owner);
            },
            "akkakv explain KEY shows the replicas of any key."),
        new(
            "quorum", "Quorums",
            "A write succeeds once W replicas have it on disk, and a read once R replicas respond. With three replicas and W + R > 3, "
            + "read and write quorums overlap. A lower W is faster and tolerates more failures.",
            async guide =>
            {
                await guide.RunAsync("put", "key0", "on all three disks", "--w", "3");
                await guide.KillAsync(3);
                await guide.WaitForRejectionAsync(1, "key0");
                await guide.RunAsync("put", "key0", "needs three", "--w", "3", "--timeout", "1s");
                await guide.RunAsync("put", "key0", "two are enough", "--w", "2");
                await guide.StartAsync(3);
            },
            "akkakv get key0 --r 1 reads from a single replica."),
        new(
            "partition", "Network partitions",
            "When the network splits, a bank needs consistency and a news feed needs availability. You choose per key prefix. With W=1, "
            + "both sides accept writes to an ordinary key, and both versions are kept. A write to a strong key (here, under bank/) "
            + "fails on the minority side, so the key never has two values.",
            async guide =>
            {
                await guide.RunAsync("put", "feed", "before");
                await guide.RunAsync("put", "bank/account", "100");
                await guide.CutOffAsync(3);
                await guide.WaitForRejectionAsync(3, "bank/account");
                // Write both keys on both sides of the partition.
                foreach (var key in (string[])["feed", "bank/account"])
                {
                    await guide.RunAsync("put", key, "from the larger side", "--w", "1", "--server", $"{guide.Cluster[1].HttpPort}");
                    var isolated = $"{guide.Cluster[3].HttpPort}";
                    await guide.RunAsync("put", key, "from n3 alone", "--w", "1", "--server", isolated, "--timeout", "1s");
                }

                await guide.ReconnectAsync();
                await guide.RunAsync("get", "bank/account");
                await guide.RunAsync("get", "feed");
            },
            "Run the put command suggested above to merge the two versions."),
        new(
            "conflict", "Concurrent writes",
            "Two clients read the same value and update it through different nodes. Neither saw the other's write, so the store keeps "
            + "both as siblings for the next reader to merge.",
            async guide =>
            {
                await guide.RunAsync("put", "name", "john");
                var context = await guide.ReadAsync("name");
                await guide.RunAsync("put", "name", "johnSanFrancisco", "--context", context, "--server", $"{guide.Cluster[1].HttpPort}");
                await guide.RunAsync("put", "name", "johnNewYork", "--context", context, "--server", $"{guide.Cluster[2].HttpPort}");
                await guide.RunAsync("get", "name");
                await guide.RunAsync("put", "name", "john, of both cities", "--context", await guide.ReadAsync("name"));
                await guide.RunAsync("get", "name");
            },
            "Read a key, and write it twice with the same --context."),
        new(
            "clocks", "Vector clocks",
            "Vector clocks detect conflicts. Each write records a counter from the node that accepted it and the versions its client had "
            + "read. D2 descends from D1 and replaces it. D3 and D4 both descend from D2, so they conflict. D5 merges them.",
            ShowClocksAsync,
            "In akkakv explain, the Vector column shows the clock and Versions shows each write. After a crash, a node starts a new "
            + "counter: n1.2 is n1 after its first crash."),
        new(
            "failure", "Failure detection",
            "Missed heartbeats may only mean that one link is broken. Nodes therefore share what they observe, and mark a member as down "
            + "when two of them cannot reach it.",
            async guide =>
            {
                await guide.KillAsync(2);
                await guide.UntilAsync(status => StateOf(status, "n2") == "down");
                await guide.RunAsync("status");
                await guide.StartAsync(2);
            },
            "akkakv top shows node states live."),
        new(
            "hints", "Hinted handoff",
            "While a replica is down, another node stores hints for the writes it misses and replays them when the replica returns.",
            async guide =>
            {
                await guide.KillAsync(3);
                for (var key = 1; key <= 3; key++) await guide.RunAsync("put", $"key{key}", "written without n3");
                await guide.RunAsync("hints", "--server", $"{guide.Cluster[1].HttpPort}");
                await guide.StartAsync(3);
                await guide.WaitForReplicasAsync("key1");
                await guide.RunAsync("explain", "key1");
            },
            "The Role column of akkakv explain distinguishes owners from fallback nodes."),
        new(
            "repair", "Anti-entropy repair",
            "A node that loses its disk restarts empty and recovers its data from the other replicas. To find missing keys, nodes compare "
            + "Merkle trees and descend only into the branches that differ.",
            async guide =>
            {
                await guide.RunAsync("put", "key0", "survives a lost disk");
                await guide.KillAsync(3);
                Directory.Delete(guide.Cluster[3].DataDirectory, recursive: true);
                guide.Say("The disk of n3 has been wiped.");
                await guide.StartAsync(3);
                await guide.UntilAsync(status => status.GetProperty("moving") is var moving
                    && moving.GetProperty("pending").GetInt32() + moving.GetProperty("moved").GetInt32() == 0);
                await guide.WaitForReplicasAsync("key0");
                await guide.RunAsync("explain", "key0");
            },
            "akkakv repair shows when each partition was last repaired."),
        new(
            "datacenter", "Data center failure",
            "Each data center has its own replicas of every key and serves its own clients. If one goes offline, the others keep serving "
            + "reads and writes. Only requests that need every data center fail.",
            async guide =>
            {
                await guide.RunAsync("put", "key0", "in all three");
                await guide.WaitForReplicasAsync("key0");
                await guide.RunAsync("explain", "key0");
                await guide.KillAsync(3);
                await guide.WaitForRejectionAsync(1, "key0");
                await guide.RunAsync("put", "key0", "needs west too", "--w", "each-quorum", "--timeout", "1s");
                await guide.RunAsync("put", "key0", "written without west");
                await guide.RunAsync("get", "key0");
                await guide.StartAsync(3);
                await guide.WaitForReplicasAsync("key0");
                await guide.RunAsync("get", "key0", "--r", "one", "--server", $"{guide.Cluster[3].HttpPort}");
            },
            "Write a key through one data center and read it through another with --server.")
        {
            DataCenters = ["east", "north", "west"],
        },
        new(
            "disk", "Storage engine",
            "Each write is synced to a commit log and added to a memtable. Full memtables are flushed to sorted files (SSTables). Bloom "
            + "filters let a read skip the files that cannot contain its key.",
            async guide =>
            {
                await guide.RunAsync("put", "key0", "in the log");
                await guide.WaitForReplicasAsync("key0");
                var log = Directory.EnumerateFiles(guide.Cluster[1].DataDirectory, "*.log", SearchOption.AllDirectories)
                    .Order(StringComparer.Ordinal).First();
                await guide.RunAsync("inspect", log);
                await guide.StopAsync(1);
                await guide.RunAsync("verify", guide.Cluster[1].DataDirectory);
                await guide.StartAsync(1);
            },
            "akkakv inspect FILE --rows shows each write."),
    ];

    private static string? StateOf(JsonElement status, string node) =>
        status.GetProperty("members").EnumerateArray()
            .First(member => member.GetProperty("name").GetString() == node).GetProperty("state").GetString();

    /// <summary>The first reachable owner assigns a write's counter, so stopping owners in turn puts all three in the clock.</summary>
    private static async Task ShowClocksAsync(Guide guide)
    {
        if (await guide.OwnersAsync("cart") is not [var x, var y, var z]) return;
        await guide.RunAsync("put", "cart", "D1");
        await guide.RunAsync("put", "cart", "D2", "--context", await guide.ReadAsync("cart"));
        var seen = await guide.ReadAsync("cart");
        await guide.StopAsync(x);
        await guide.RunAsync("put", "cart", "D3", "--context", seen);
        await guide.StopAsync(y);
        await guide.RunAsync("put", "cart", "D4", "--context", seen, "--w", "1", "--server", $"{guide.Cluster[z].HttpPort}");
        await guide.StartAsync(x, y);
        await guide.WaitForReplicasAsync("cart");
        await guide.RunAsync("explain", "cart");
        await guide.RunAsync("put", "cart", "D5", "--context", await guide.ReadAsync("cart"));
        await guide.WaitForReplicasAsync("cart");
        await guide.RunAsync("explain", "cart");
    }
}
