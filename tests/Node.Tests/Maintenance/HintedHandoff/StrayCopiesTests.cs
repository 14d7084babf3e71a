using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Hint ranges in memory and on disk stay consistent when ranges are created and settled concurrently.</summary>
public sealed class StrayCopiesTests : ICopySide, IPartitionExchange
{
    private static readonly ReplicaId Self = new(4);
    private static readonly ReplicaId Target = new(1);

    private readonly Ring _ring = new(Rings.Of(Target, new ReplicaId(2), new ReplicaId(3)));
    private readonly HintIndex _hints = new();
    private readonly FakeTimeProvider _time = new();

    /// <summary>The range rows: at most one per target and start token.</summary>
    private readonly Dictionary<(ReplicaId Target, Token First), HintedRange> _disk = [];
    private readonly List<ExchangeMode> _modes = [];
    private readonly StrayCopies _copies;
    private TaskCompletionSource _writes = Done();
    private ExchangeOutcome _outcome = ExchangeOutcome.Mended;
    private Action _duringExchange = () => { };
    private ReplicaRefusal? _notDropped;
    private RefusalReason? _treeRefusal;

    public StrayCopiesTests() => _copies = new StrayCopies(_hints, Self, this, this, _time) { NewestRing = () => null };

    [Fact]
    public async Task Unsettled_range_should_absorb_later_hints()
    {
        Hint("a");
        Assert.True(await _copies.CollapseAsync(_ring));
        _outcome = ExchangeOutcome.Failed;
        _duringExchange = () => Hint("a");
        Assert.NotNull(await _copies.SettleRangesAsync(_ring, Target, default));
        Assert.Equal(1, _hints.Count);

        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await _copies.CollapseAsync(_ring));
        Assert.Equal(0, _hints.Count);
        Assert.Equal(_disk.Values, _hints.RangesOf(Target));

        (_outcome, _duringExchange) = (ExchangeOutcome.Mended, () => { });
        Assert.Null(await _copies.SettleRangesAsync(_ring, Target, default));
        Assert.Empty(_disk);
        Assert.Empty(_hints.Targets);
    }

    [Fact]
    public async Task Range_that_is_being_created_should_not_be_settled()
    {
        Hint("a");
        Assert.True(await _copies.CollapseAsync(_ring));
        _outcome = ExchangeOutcome.Failed;
        _duringExchange = () => Hint("a");
        Assert.NotNull(await _copies.SettleRangesAsync(_ring, Target, default));

        _writes = new TaskCompletionSource();
        var made = _copies.CollapseAsync(_ring);
        _outcome = ExchangeOutcome.Mended;
        Assert.Equal(RefusalReason.Overloaded, (await _copies.SettleRangesAsync(_ring, Target, default))?.Reason);
        _writes.SetResult();
        Assert.True(await made);
        Assert.Equal(_disk.Values, _hints.RangesOf(Target));
        Assert.NotEmpty(_disk);
    }

    [Fact]
    public async Task New_hints_should_stay_individual_while_their_range_is_being_settled()
    {
        Hint("a");
        Assert.True(await _copies.CollapseAsync(_ring));
        Task<bool>? made = null;
        _duringExchange = () =>
        {
            Hint("a");
            made ??= _copies.CollapseAsync(_ring);
        };
        Assert.Null(await _copies.SettleRangesAsync(_ring, Target, default));
        Assert.False(await made!);
        Assert.Equal(1, _hints.Count);
        Assert.Empty(_disk);
        Assert.Empty(_hints.RangesOf(Target));
    }

    [Fact]
    public async Task Range_should_not_be_settled_while_single_hints_of_it_may_be_on_their_way_to_the_disk()
    {
        Hint("a");
        _notDropped = new ReplicaRefusal(RefusalReason.Overloaded, "too many writes wait for the disk");
        Assert.True(await _copies.CollapseAsync(_ring));
        Assert.Equal(_notDropped, await _copies.SettleRangesAsync(_ring, Target, default));
        Assert.NotEmpty(_disk);
        Assert.Equal(_disk.Values, _hints.RangesOf(Target));

        _notDropped = null;
        Assert.Null(await _copies.SettleRangesAsync(_ring, Target, default));
        Assert.Empty(_disk);
    }

    [Theory]
    [InlineData(false, null, "Give", true)]
    [InlineData(true, null, "Push", true)]
    [InlineData(true, RefusalReason.TreeNotReady, "Push Give", true)]
    [InlineData(true, RefusalReason.NotComparable, "Push Give", true)]
    [InlineData(true, RefusalReason.Unreachable, "Push", false)]
    internal async Task Only_an_owner_should_compare_trees(bool isOwner, RefusalReason? treeRefusal, string modes, bool isSettled)
    {
        var copies = isOwner ? new StrayCopies(_hints, new ReplicaId(2), this, this, _time) { NewestRing = () => null } : _copies;
        _treeRefusal = treeRefusal;
        Hint("a");
        Assert.True(await copies.CollapseAsync(_ring));

        Assert.Equal(isSettled, await copies.SettleRangesAsync(_ring, Target, default) is null);
        Assert.Equal((modes, isSettled), (string.Join(' ', _modes), _disk.Count == 0));
    }

    bool ICopySide.HoldsAny(TokenRange range) => false;

    Task ICopySide.WriteRangeAsync(ReplicaId target, HintedRange range)
    {
        _disk[(target, range.First)] = range;
        return _writes.Task;
    }

    async Task<ReplicaRefusal?> ICopySide.DropHintsAsync(ReplicaId target, HintedRange range)
    {
        await _writes.Task;
        return _notDropped;
    }

    Task ICopySide.RemoveRangeAsync(ReplicaId target, HintedRange range)
    {
        _disk.Remove((target, range.First));
        return Task.CompletedTask;
    }

    ICopySnapshot ICopySide.TakeSnapshot() => new Nothing();

    Task<ReplicaReply> ICopySide.SettleStoresAsync(CancellationToken cancellation) => Task.FromResult<ReplicaReply>(new ReplicaStored());

    Task<ReplicaReply> ICopySide.SettleAsync(RemoveHintRequest settle, CancellationToken cancellation) =>
        Task.FromResult<ReplicaReply>(new ReplicaStored());

    Task<ExchangeReport> IPartitionExchange.CompareAsync(int partition, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation)
    {
        _duringExchange();
        _modes.Add(mode);
        if (mode == ExchangeMode.Push && _treeRefusal is { } refusal)
            return Task.FromResult(new ExchangeReport { Outcome = ExchangeOutcome.Failed, Refusal = refusal });
        return Task.FromResult(new ExchangeReport { Outcome = _outcome });
    }

    private static TaskCompletionSource Done()
    {
        var done = new TaskCompletionSource();
        done.SetResult();
        return done;
    }

    private void Hint(string key) => _hints.Put(Target, Token.Of(System.Text.Encoding.UTF8.GetBytes(key)), new HintValue(1, 1, 100));

    private sealed class Nothing : ICopySnapshot
    {
        public IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> Records(TokenRange range) => [];

        public void Dispose()
        {
        }
    }
}
