using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A projection that consumes events, stops occasionally, and resumes after its last offset.</summary>
/// <remarks>It reads the index of all events if the settings enable it, and otherwise that of the tag.</remarks>
internal sealed class TagConsumer
{
    private static readonly TimeSpan Refresh = TimeSpan.FromMilliseconds(50);

    private readonly Simulation _simulation;
    private readonly TagModel _model;
    private readonly Func<TimeSpan?, IAsyncEnumerable<FoundEvent>> _read;
    private readonly List<FoundEvent> _consumed = [];
    private readonly SimTime _time;
    private long _offset;
    private bool _isClosing;

    public TagConsumer(Simulation simulation, TagModel model, PersistenceSettings settings)
    {
        _simulation = simulation;
        _model = model;
        _time = new SimTime(simulation.Events);
        var requests = new PersistenceRequests(
            new SimStore(simulation), settings, new WriteIdSource(simulation.Chance.Guid()), _time, () =>
                simulation.Chance.Between(0, 1000) / 1000.0);
        var tags = new TagReader(
            new LogReader(TagIndex.Kind, requests, settings, simulation.Chance.Guid),
            new LogReader("journal", requests, settings, simulation.Chance.Guid),
            requests, settings);
        var all = new AllEventsReader(requests, settings, simulation.Chance.Guid, Timeout.InfiniteTimeSpan);
        _read = refresh => settings.AllEvents
            ? all.ReadIndexedAsync(_offset, refresh, CancellationToken.None)
            : tags.ReadAsync(TagWriter.Tag, _offset, refresh, CancellationToken.None);
        _ = FollowAsync();
    }

    public IReadOnlyList<FoundEvent> Consumed => _consumed;

    /// <summary>Stops following live events and consumes the remaining ones.</summary>
    public async Task CatchUpAsync()
    {
        _isClosing = true;
        while (!await ConsumeAsync(refresh: null, int.MaxValue).ConfigureAwait(false))
        {
            // The cluster has not fully recovered yet.
        }
    }

    private async Task FollowAsync()
    {
        while (!_isClosing)
        {
            await ConsumeAsync(Refresh, _simulation.Chance.Between(1, 20)).ConfigureAwait(false);
            await _time.PassAsync(_simulation.Chance.Between(1_000, 500_000)).ConfigureAwait(false);
        }
    }

    /// <summary>Resumes after the last offset. Returns false if the stream failed.</summary>
    private async Task<bool> ConsumeAsync(TimeSpan? refresh, int most)
    {
        try
        {
            await foreach (var found in _read(refresh).ConfigureAwait(false))
            {
                if (_isClosing && refresh is not null) return true;
                _consumed.Add(found);
                _offset = found.Offset;
                _model.Consumed(found.Offset, found.Event.Manifest);
                _model.Cover("consumed");
                if (--most == 0) return true;
            }

            return true;
        }
        catch (Exception e) when (e is AkkaKvException or SecondWriterException)
        {
            _model.Cover("consumer failed");
            return false;
        }
    }
}
