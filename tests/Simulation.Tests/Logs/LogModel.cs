namespace AkkaKv.Simulation.Tests;

/// <summary>The model of one log: every acknowledged or recovered event appears in all later recoveries.</summary>
internal sealed class LogModel
{
    private readonly SortedDictionary<long, string> _certain = [];
    private readonly Dictionary<string, int> _coverage = [];

    public IReadOnlyDictionary<string, int> Coverage => _coverage;

    /// <summary>The number of events known to be committed.</summary>
    public long Certain => _certain.Count;

    public void Cover(string what) => _coverage[what] = _coverage.GetValueOrDefault(what) + 1;

    /// <summary>Records an acknowledged event.</summary>
    public void Acknowledged(long sequenceNr, string content)
    {
        if (!_certain.TryAdd(sequenceNr, content) && _certain[sequenceNr] != content)
            throw new SimulationFault($"{content} was acknowledged as event {sequenceNr}, which is {_certain[sequenceNr]}.");
    }

    /// <summary>Checks a finished recovery against the events that were committed when it began.</summary>
    public void Recovered(IReadOnlyList<string> events, long certainBefore)
    {
        if (events.Count < certainBefore)
            throw new SimulationFault($"A recovery has {events.Count} events, and {certainBefore} were certain before it began.");
        for (var place = 0; place < events.Count; place++) Acknowledged(place + 1, events[place]);
    }
}
