using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class LargeTransactionTests() : RedisScenario(Sizes)
{
    private static SizeRules Sizes => new()
    {
        Ordinary = TransactionSize.Ordinary with { UsedKeys = 40, ChangedKeys = 40 },
        Largest = TransactionSize.Largest with { StoredKeys = 200, ChangedKeys = 500, UsedKeys = 1_000, ValueBytes = 1 << 20 },
        SliceKeys = 8,
        ResidentBytes = 1_000,
    };

    [Fact]
    public void Transaction_at_the_limit_should_commit()
    {
        Assert.EndsWith("Array [Status OK]", Client.Run($"MULTI; {SetKeys(200)}; EXEC"), StringComparison.Ordinal);
        Assert.Equal("Integer 200", Other.Run($"EXISTS {Names(200)}"));
    }

    [Fact]
    public void Too_many_keys_should_fail_a_transaction() =>
        Assert.Matches("ERR The transaction stores values in more than 200 keys.*; Null$", Client.Run($"MULTI; {SetKeys(400)}; EXEC; GET k0"));

    [Theory]
    [InlineData("MSET {0}")]
    [InlineData("MSETNX {0}")]
    [InlineData("MSETEX 201 {0} EX 100")]
    public void Command_that_sets_too_many_keys_should_change_nothing(string format)
    {
        var command = format.Replace("{0}", Pairs(0, 201), StringComparison.Ordinal);

        Assert.Matches("^Error ERR The transaction stores values in more than 200 keys.*; Null$", Client.Run($"{command}; GET k0"));
    }

    [Fact]
    public void Delete_should_be_atomic_up_to_its_limit_and_change_nothing_beyond_it()
    {
        Fill(501);

        foreach (var name in (string[])["DEL", "UNLINK"])
            Assert.StartsWith("Error ERR The transaction changes or deletes more than 500", Client.Run($"{name} {Names(501)}"), StringComparison.Ordinal);
        Assert.Equal("Integer 501", Other.Run($"EXISTS {Names(501)}"));
        Assert.Equal("Integer 500", Client.Run($"DEL {Names(500)}"));
    }

    [Theory]
    [InlineData("MGET")]
    [InlineData("EXISTS")]
    [InlineData("BITOP OR result")]
    public void Command_that_reads_too_many_keys_should_fail(string name)
    {
        // Fewer keys fit in one snapshot, which needs no transaction.
        var reply = Client.Run($"{name} {Names(ReadKeys.MaximumKeys + 1)}");

        Assert.StartsWith("Error ERR The transaction uses more than 1000 keys", reply, StringComparison.Ordinal);
    }

    [Fact]
    public void Command_with_too_many_bytes_should_change_nothing()
    {
        var pairs = string.Join(' ', Enumerable.Range(0, 110).Select(number => $"k{number} {new string('v', 10_000)}"));
        Assert.Matches("^Error ERR The transaction writes more than 1 MiB of values.*; Null$", Client.Run($"MSET {pairs}; GET k0"));
    }

    [Fact]
    public void Spilled_values_should_be_read_and_stored_unchanged()
    {
        var values = Enumerable.Range(0, 100).Select(number => new string((char)('a' + (number % 26)), 2_000 + number)).ToList();
        Client.Run($"MSET {string.Join(' ', values.Select((value, number) => $"k{number} {value}"))}");
        Client.Run($"MULTI; {string.Join("; ", Enumerable.Range(0, 200).Select(step => $"APPEND k{step % 100} !"))}; EXEC");

        Assert.Equal($"Array [{string.Join(", ", values.Select(value => $"Bulk {value}!!"))}]", Other.Run($"MGET {Names(100)}"));
    }

    [Fact]
    public void Deleting_a_missing_key_should_write_nothing()
    {
        Fill(300);

        Assert.Equal("Integer 300", Eval(transaction => Call(transaction, $"DEL {Names(900)}")));
        Assert.All(Cluster.Simulation.Nodes, node => Assert.Null(node.Disk.RowOf("redis/0/k700")));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(600)]
    [Trait("Category", "Slow")]
    public void Script_that_discovers_its_keys_one_by_one_should_run_a_bounded_number_of_times(int keys)
    {
        Fill(keys);
        var runs = 0;

        var reply = Eval(transaction =>
        {
            runs++;
            var length = 0;
            while (Call(transaction, $"GETEX k{length}").Kind == RespKind.Bulk) length++;
            return RespValue.Integer(length);
        });

        Assert.Equal($"Integer {keys}", reply);
        Assert.InRange(runs, 1, 32);
    }

    [Fact]
    public void Commands_on_the_keys_of_a_slow_transaction_should_wait_beyond_their_timeout()
    {
        var stages = 0;
        Cluster.Simulation.InterceptStep = async (node, request, send) =>
        {
            if (request is StepVector or StageIntent)
            {
                stages++;
                await node.Transactions.DelayAsync(150);
            }

            return await send(request);
        };
        var slow = Client.SendAsync(SetKeys(200));
        Cluster.Simulation.RunUntil(() => stages > 20, "the first keys were staged");

        Assert.Equal("Status OK", Other.Run("SET unrelated 1"));
        Assert.False(slow.IsCompleted);
        string[] commands = ["GET k0", "SET k1 later", "MGET k2 k199"];
        var replies = Client.Wait(Task.WhenAll(commands.Select(command => Servers[2].Connect().SendAsync(command))));
        Assert.Equal(["Bulk k1", "Status OK", "Array [Bulk k3, Bulk k200]"], replies);
        Assert.Equal("Status OK", Client.Wait(slow));
    }

    private static string Names(int count) => string.Join(' ', Enumerable.Range(0, count).Select(number => $"k{number}"));

    private static string SetKeys(int count) => $"MSET {Pairs(0, count)}";

    private static string Pairs(int first, int count) =>
        string.Join(' ', Enumerable.Range(first, count).Select(number => $"k{number} k{number + 1}"));

    private static RespValue Call(KeyTransaction transaction, string line) => transaction.Call(CommandArguments.Of(line.Split(' ')));

    private void Fill(int count)
    {
        for (var first = 0; first < count; first += 200) Assert.Equal("Status OK", Other.Run($"MSET {Pairs(first, Math.Min(200, count - first))}"));
    }

    private string Eval(Func<KeyTransaction, RespValue> body) =>
        Client.Wait(Client.SendAsync(Script(transaction => new(body(transaction))), "eval", "", "0"));
}
