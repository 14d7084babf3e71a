using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The model of a tag index: each event appears once, at a permanent offset, and only if its actor's log contains it.</summary>
internal sealed class TagModel
{
    private readonly Dictionary<long, string> _byOffset = [];
    private readonly HashSet<string> _certain = [];
    private readonly Dictionary<string, int> _coverage = [];

    public IReadOnlyDictionary<string, int> Coverage => _coverage;

    public void Cover(string what) => _coverage[what] = _coverage.GetValueOrDefault(what) + 1;

    /// <summary>Records an event that was acknowledged or recovered.</summary>
    public void Certain(string content) => _certain.Add(content);

    /// <summary>Records an event that a consumer received.</summary>
    public void Consumed(long offset, string content)
    {
        if (!_byOffset.TryAdd(offset, content) && _byOffset[offset] != content)
            throw new SimulationFault($"Offset {offset} is {_byOffset[offset]} to one consumer, and {content} to another.");
    }

    /// <summary>Compares everything that a consumer received with the actors' final recoveries.</summary>
    public void Compare(IReadOnlyList<FoundEvent> consumed, IReadOnlyDictionary<string, IReadOnlyList<string>> recovered)
    {
        for (var place = 1; place < consumed.Count; place++)
        {
            if (consumed[place].Offset <= consumed[place - 1].Offset)
                throw new SimulationFault($"Offset {consumed[place].Offset} came after {consumed[place - 1].Offset}.");
        }

        foreach (var (id, events) in recovered)
        {
            var got = consumed.Where(found => found.PersistenceId == id).Select(found => found.Event.Manifest).ToList();
            if (!got.SequenceEqual(events))
                throw new SimulationFault($"A consumer got {string.Join(' ', got)} of {id}, which has {string.Join(' ', events)}.");
        }

        if (_certain.Except(recovered.Values.SelectMany(events => events)).FirstOrDefault() is { } lost)
            throw new SimulationFault($"{lost} was certain, and is gone.");
    }
}
