namespace AkkaKv.Simulation.Tests;

public sealed class UnwritableSpillFileTests() : RedisScenario(Sizes, MissingDirectory)
{
    private static readonly string Value = new('v', 10_000);

    private static string MissingDirectory => Path.Combine(AppContext.BaseDirectory, "missing-directory");

    private static SizeRules Sizes => new()
    {
        Ordinary = TransactionSize.Ordinary with { UsedKeys = 10, ChangedKeys = 10 },
        ResidentBytes = 1_000,
        UnspilledBytes = 400_000,
    };

    [Fact]
    public void Transaction_should_use_memory_instead()
    {
        Assert.EndsWith("Array [Status OK]", Client.Run($"MULTI; {SetKeys(0, 40)}; EXEC"), StringComparison.Ordinal);
        Assert.Equal($"Array [{string.Join(", ", Enumerable.Repeat($"Bulk {Value}", 40))}]", Other.Run($"MGET {Names(40)}"));
    }

    [Fact]
    public void Write_that_exceeds_the_memory_should_change_nothing() =>
        Assert.Matches("^Error ERR The node cannot write the temporary file.*data directory exists.*; Null$", Client.Run($"{SetKeys(0, 80)}; GET k0"));

    [Fact]
    public void Repeated_runs_should_count_their_writes_once()
    {
        Client.Run("SET undeclared found");
        var script = Script(async transaction =>
        {
            await CallAsync(transaction, SetKeys(0, 30));
            return await CallAsync(transaction, "GET undeclared");
        });

        Assert.Equal("Bulk found", Client.Wait(Client.SendAsync(script, "EVAL", "script", "0")));
    }

    [Fact]
    public void Delete_that_exceeds_the_memory_should_succeed_only_in_parts()
    {
        Client.Run(SetKeys(0, 40));
        Client.Run(SetKeys(40, 40));

        Assert.Matches("^Error ERR The node cannot write the temporary file.*use fewer keys", Client.Run($"DEL {Names(80)}"));
        Assert.Equal("Integer 40", Other.Run($"DEL {Names(40)}"));
    }

    private static string Names(int count) => string.Join(' ', Enumerable.Range(0, count).Select(number => $"k{number}"));

    private static string SetKeys(int first, int count) =>
        $"MSET {string.Join(' ', Enumerable.Range(first, count).Select(number => $"k{number} {Value}"))}";
}
