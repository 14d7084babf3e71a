using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class SpareScheduleTests
{
    private static readonly NodeAddress Seed = new("seed", 1);

    [Theory]
    [InlineData(3)]
    [InlineData(100)]
    public void Every_member_should_know_a_spare_for_as_long_as_it_waits(int members)
    {
        var ring = Rings.Large(members);
        var time = new FakeTimeProvider();
        var views = ring.Members.ToDictionary(NodeAddress.InRing, _ => new WaitingNodes(time));
        foreach (var view in views.Values) view.Use(ring);
        var schedule = new SpareSchedule(new ReplicaId(999));
        var polled = new HashSet<NodeAddress>();

        for (var tick = 0; tick < 1000; tick++)
        {
            var contacts = schedule.Tick(ring, [Seed]);
            if (contacts.Polled is { } address) polled.Add(address);
            foreach (var member in contacts.Told) views[member].Note(Rings.CardOf(999));
            time.Advance(TimeSpan.FromMilliseconds(SpareSchedule.TickMilliseconds));
            if (tick < 4) continue;
            Assert.Single(contacts.Told);
            Assert.All(views.Values, view => Assert.Single(view.Outside(null)));
        }

        Assert.Equal(members + 1, polled.Count);
        time.Advance(TimeSpan.FromMilliseconds(3 * SpareSchedule.RoundMilliseconds(ring)));
        Assert.All(views.Values, view => Assert.Empty(view.Outside(null)));
    }
}
