using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class DiskWatchersTests
{
    private static readonly Ring Large = new(Rings.Large(nodes: 90, dataCenters: 3, partitions: 64));

    [Fact]
    public void Every_member_of_a_small_cluster_should_be_a_watcher()
    {
        var ring = new Ring(Rings.Large(nodes: 10));
        var watchers = new DiskWatchers(ring, ring.Document.Members[0].ReplicaId);

        Assert.All(ring.Members.Skip(1), member => Assert.True(watchers.Contains(member.ReplicaId)));
    }

    [Fact]
    public void Large_cluster_should_have_few_watchers_in_each_data_center() => Assert.All(Large.Members, self =>
    {
        var watchers = new DiskWatchers(Large, self.ReplicaId);
        var counts = Large.Members.Where(member => watchers.Contains(member.ReplicaId)).CountBy(member => member.DataCenter).ToList();
        Assert.Equal(3, counts.Count);
        Assert.All(counts, count => Assert.InRange(count.Value, 9, 10));
    });

    /// <summary>A minority of each data center's watchers has missed the latest report, as have all other members.</summary>
    [Fact]
    public void Members_that_lack_the_latest_progress_should_not_verify_a_disk() => Assert.All(Large.Members, self =>
    {
        var (check, watchers) = Restart(self);
        var others = Large.Members.Where(member => member != self).ToList();
        foreach (var member in others.Where(member => !watchers.Contains(member.ReplicaId))) check.Confirmed(member.ReplicaId, true);
        foreach (var group in others.Where(member => watchers.Contains(member.ReplicaId)).GroupBy(member => member.DataCenter))
        {
            foreach (var member in group.Take(group.Count() / 2)) check.Confirmed(member.ReplicaId);
        }

        Assert.False(check.IsVerified);
        Assert.False(check.IsConfirmed);
    });

    [Fact]
    public void Data_center_that_was_restored_should_not_verify_its_own_disks() => Assert.All(Large.Members, self =>
    {
        var (check, watchers) = Restart(self);
        var unaware = Large.Members.Where(member => member.DataCenter == self.DataCenter || !watchers.Contains(member.ReplicaId));
        foreach (var member in unaware) check.Confirmed(member.ReplicaId);

        Assert.False(check.IsVerified);
    });

    [Theory]
    [InlineData("r0")]
    [InlineData("dc0")]
    public void Disk_should_be_verified_while_a_rack_or_a_data_center_is_down(string down)
    {
        var running = Large.Members.Where(member => member.Rack != down && member.DataCenter != down).ToList();
        Assert.All(running, self =>
        {
            var (check, _) = Restart(self);
            running.ForEach(member => check.Confirmed(member.ReplicaId));
            Assert.True(check.IsVerified);
        });
    }

    private static (IdentityCheck Check, DiskWatchers Watchers) Restart(RingMember self)
    {
        var check = new IdentityCheck(TimeProvider.System, isNeeded: true, patience: TimeSpan.MaxValue);
        var watchers = new DiskWatchers(Large, self.ReplicaId);
        check.Use(Large.Members.Where(member => member != self).Select(member => member.ReplicaId), watchers: watchers);
        return (check, watchers);
    }
}
