using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>How a <see cref="Reserve"/> orders the writers of a strong key.</summary>
public sealed class ReservationTests
{
    private static readonly ReplicaId[] Owners = [new(1), new(2), new(3)];
    private static readonly Guid Holder = new(1, 0, 0, new byte[8]);
    private static readonly Guid Rival = new(2, 0, 0, new byte[8]);

    private readonly ScriptedRegisters _scripted = new(new ScriptedCluster().Simulation.Ring);
    private readonly string _key = new ScriptedCluster().KeyOf("A", "B", "C");
    private ulong _stamp;

    [Fact]
    public void Holder_should_write_before_the_writers_that_came_after_its_reservation()
    {
        var (first, read, delayed) = (Put(Rival), Reserve(Holder, 100), Put(Rival));
        _scripted.Answer(Owners);
        Assert.Equal(Assert.IsType<Written>(Assert.Single(first)).ETag, Assert.IsType<Found>(Assert.Single(read)).ETag);
        Assert.Empty(delayed);

        var write = Put(Holder, new WriteCondition(WriteConditionKind.ETagIs, ((Found)read[0]).ETag));
        _scripted.Answer(Owners);
        Assert.Equal(("2", "3"), (Assert.IsType<Written>(Assert.Single(write)).Version, Assert.IsType<Written>(Assert.Single(delayed)).Version));
    }

    [Theory]
    [InlineData(100, 100)]
    [InlineData(60_000, 1_000)]
    public void Reservation_should_expire(int requestedMilliseconds, int grantedMilliseconds)
    {
        var (_, delayed) = (Reserve(Holder, requestedMilliseconds), Put(Rival));
        _scripted.Answer(Owners);
        _scripted.Wait(grantedMilliseconds - 1);
        Assert.Empty(_scripted.Asks);
        _scripted.Wait(1);
        _scripted.Answer(Owners);
        Assert.IsType<Written>(Assert.Single(delayed));
    }

    [Fact]
    public void Second_reservation_should_wait_for_the_other_writers()
    {
        var (first, delayed) = (Reserve(Holder, 100), Put(Rival));
        _scripted.Answer(Owners);
        var second = Reserve(Holder, 100);
        _scripted.Answer(Owners);
        Assert.Equal(new NoValue(0), Assert.Single(first));
        Assert.Equal(Assert.IsType<Written>(Assert.Single(delayed)).ETag, Assert.IsType<Found>(Assert.Single(second)).ETag);
    }

    private List<ClientReply> Put(Guid writer, WriteCondition condition = default) =>
        _scripted.Send(new Put(_key, "value") { WriteId = new WriteId(writer, ++_stamp), Condition = condition });

    private List<ClientReply> Reserve(Guid writer, int milliseconds) =>
        _scripted.Send(new Reserve(UnicodeText.ToUtf8(_key), TimeSpan.FromMilliseconds(milliseconds)) { WriteId = new WriteId(writer, ++_stamp) });
}
