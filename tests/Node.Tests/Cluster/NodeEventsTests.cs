using System.Globalization;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class NodeEventsTests
{
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly NodeEvents _log;

    public NodeEventsTests() => _log = new NodeEvents("n1", _time);

    private IEnumerable<string> Texts => _log.Latest.Select(happened => happened.Text);

    [Fact]
    public void Rule_should_be_reported_once_when_pending_in_effect_and_removed()
    {
        var plain = new Ring(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));
        ConflictPolicy[] steps = [ConflictPolicy.BecomingStrong, ConflictPolicy.NearlyStrong, ConflictPolicy.Strong, ConflictPolicy.Strong];
        var rings = steps.Select(policy => new Ring(plain.Document with { ConflictRules = [new([.. "lock/"u8], policy)] })).ToList();

        foreach (var (before, after) in rings.Prepend(plain).Zip(rings.Append(plain)))
        {
            _time.Advance(TimeSpan.FromHours(1));
            _log.Add(before, after);
        }

        Assert.Equal(["rule-removed", "rule-active", "rule-pending", "node-started"], _log.Latest.Select(entry => entry.Kind));
        Assert.Contains("Rule in effect for keys that begin with 'lock/': strong", Texts);
    }

    [Fact]
    public void Ring_change_should_report_joins_leaves_and_moves()
    {
        var before = new Ring(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));
        var ring = new Ring(RingChange.Apply(before.Document, [new JoinEdit(Rings.CardOf(4))]));

        _log.Add(before, ring);
        _log.Add(ring, ring);
        _log.Add(ring, before);

        Assert.Equal(
            ["Partition moves finished", "n4 left the ring", "Partition moves started", "n4 joined the ring", "n1 started"],
            Texts);
    }

    [Fact]
    public void What_repeats_within_a_minute_should_stand_once()
    {
        _log.Add("member-down", "n2 is down");
        _log.Add("member-up", "n2 is up");
        _time.Advance(TimeSpan.FromSeconds(59));
        _log.Add("member-down", "n2 is down");
        Assert.Equal(["n2 is down", "n2 is up", "n1 started"], Texts);

        _time.Advance(TimeSpan.FromMinutes(1));
        _log.Add("member-down", "n2 is down");
        Assert.Equal(["n2 is down", "n2 is down", "n2 is up", "n1 started"], Texts);
    }

    [Fact]
    public void Oldest_events_should_make_limiter_for_new_ones()
    {
        for (var number = 0; number < 1000; number++) _log.Add("member-up", string.Create(CultureInfo.InvariantCulture, $"n{number} is up"));

        Assert.Equal(100, _log.Latest.Count);
        Assert.Equal(("n999 is up", "n900 is up"), (Texts.First(), Texts.Last()));
    }
}
