using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Which keys a recovery reports. Five nodes own three replicas of each key.</summary>
public sealed class LostWritesTests
{
    private static readonly string[] Keys = [.. Enumerable.Range(100, 300).Select(number => $"strong/{number}")];

    private readonly Simulation _cluster = Simulation.With(Faults.None, seed: 1, nodes: 5, isModelled: false);

    public LostWritesTests() => WatchRun.MakeStrong(_cluster, "strong/");

    [Theory]
    [InlineData("A")]
    [InlineData("A B")]
    [InlineData("A C E")]
    [InlineData("A B C D")]
    public void Recovery_should_record_exactly_the_keys_that_lost_a_majority_of_their_owners(string names)
    {
        var lost = names.Split(' ');

        var recovered = RingCodec.Decode(RingCodec.Encode(RingRecovery.AfterLoss(_cluster.Ring.Document, lost)));

        var tokens = LostWrites.TokensOf(recovered);
        var expected = Keys.Where(key => _cluster.OwnersOf(key).Count(owner => lost.Contains(owner.Name)) >= 2);
        Assert.Equal(expected, Keys.Where(key => tokens.Contains(Simulation.TokenOf(key))));
    }

    [Fact]
    public void Second_recovery_should_keep_the_ranges_of_the_first_and_add_those_that_were_not_settled()
    {
        var first = RingRecovery.AfterLoss(_cluster.Ring.Document, ["A", "B"]);

        var tokens = LostWrites.TokensOf(RingRecovery.AfterLoss(first, ["C"]));

        var affected = Keys.Where(key => _cluster.OwnersOf(key).Count(owner => owner.Name is "A" or "B" or "C") >= 2);
        Assert.All(affected, key => Assert.True(tokens.Contains(Simulation.TokenOf(key))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Report_should_include_intact_keys_only_if_the_cluster_has_transactions(bool hasTransactions)
    {
        var ring = _cluster.Ring.Document with { LostTokens = [0, ulong.MaxValue / 2] };
        var affected = new AffectedKeys(new Ring(hasTransactions ? ring.Needing(NodeFeature.Transactions) : ring));
        var found = new Found([new VersionedValue(default, "", IsDeleted: false, "1")], default, "", "1", IsSloppy: false);
        var page = new KeyPage([.. Keys.Append("w").Select(key => new ScanRow(Encoding.UTF8.GetBytes(key), found))], default);

        var risks = affected.In(page).ToDictionary(key => key.Key!, key => key.Risk);

        var intact = hasTransactions ? AffectedKey.TransactionRisk : null;
        Assert.All(Keys, key => Assert.Equal(
            Simulation.TokenOf(key).Value <= ulong.MaxValue / 2 ? AffectedKey.LostWritesRisk : intact, risks.GetValueOrDefault(key)));
        Assert.DoesNotContain("w", risks.Keys);
        Assert.Equal(0.5, affected.LostShare, precision: 6);
    }

    [Fact]
    public void Lost_tokens_should_keep_their_format()
    {
        var ring = _cluster.Ring.Document;

        var encoded = RingCodec.Encode(ring with { LostTokens = [1, 2] });

        Assert.Equal("B201" + "10" + "0100000000000000" + "0200000000000000", Convert.ToHexString(encoded[RingCodec.Encode(ring).Length..]));
    }
}
