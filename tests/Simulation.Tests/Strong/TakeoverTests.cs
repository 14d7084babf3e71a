using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>Keys that became strong while their replicas held different versions.</summary>
public sealed class TakeoverTests
{
    private const int Seeds = 500;

    private static readonly ReplicaId[] _owners = [new(1), new(2), new(3)];

    /// <summary>
    /// Two replicas hold the acknowledged version. Unacknowledged versions exist on one replica or are still in flight. A different replica
    /// is down for each request.
    /// </summary>
    [Fact]
    public void Reads_should_never_go_back_and_always_show_what_was_acknowledged() => Seeded.Run(Seeds, seed =>
    {
        var cluster = new ScriptedCluster();
        var (key, hand, random) = (cluster.KeyOf("A", "B", "C"), new ScriptedRegisters(cluster.Simulation.Ring), new Random(seed));
        var absent = random.Next(3);
        for (var owner = 0; owner < 3; owner++)
        {
            if (owner != absent) hand.Copy(_owners[owner], key, Version(1, "acknowledged"));
        }

        var (shown, stamp, isWritten) = (new HashSet<string>(), 0ul, false);
        for (var step = 0; step < 12; step++)
        {
            switch (random.Next(6))
            {
                case 0 or 1:
                    // An earlier write arrives late.
                    var writer = random.Next(2, 5);
                    hand.Copy(_owners[random.Next(3)], key, Version((ulong)writer, $"late {writer}"));
                    break;
                case 2 when step > 6:
                    Assert.IsType<Written>(Ask(new Put(key, $"strong {step}") { WriteId = new WriteId(Guid.Empty, ++stamp) }));
                    (shown, isWritten) = ([$"strong {step}"], true);
                    break;
                default:
                    var found = Assert.IsType<Found>(Ask(new Get(key)));
                    var values = found.Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span)).ToHashSet();
                    Assert.True(isWritten ? values.SetEquals(shown) : values.IsSupersetOf(shown) && values.Contains("acknowledged"), $"{string.Join(',', shown)} was followed by {string.Join(',', values)}");
                    shown = values;
                    break;
            }
        }

        ClientReply Ask(ClientRequest request)
        {
            var away = _owners[random.Next(3)];
            var replies = hand.Send(request);
            while (replies.Count == 0)
            {
                hand.Lose(away);
                hand.Answer([.. _owners.Where(owner => owner != away)]);
                if (replies.Count == 0) hand.Wait(20);
            }

            hand.Lose(_owners);
            return replies.Single();
        }
    });

    private static Record Version(ulong replica, string value)
    {
        var dot = new Dot(new VersionActor(new ReplicaId(replica), 1), 1);
        return new Record(
            VersionVector.Empty.With(dot), [new Sibling { Dot = dot, WriteId = new WriteId(Guid.Empty, replica), Timestamp = default, Value = Encoding.UTF8.GetBytes(value) }]);
    }
}
