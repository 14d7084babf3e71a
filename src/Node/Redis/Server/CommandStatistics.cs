using System.Collections.Frozen;

namespace AkkaKv.Node;

/// <summary>The counters of one event loop for <c>INFO</c>. Only that loop changes them, and any thread may read them.</summary>
internal sealed class CommandStatistics
{
    private readonly FrozenDictionary<string, Counters> _commands =
        CommandTable.All.ToFrozenDictionary(command => command.Name, _ => new Counters());

    public long InputBytes { get; set; }

    public long OutputBytes { get; set; }

    public Counters this[RedisCommand command] => _commands[command.Name];

    public sealed class Counters
    {
        public long Calls { get; set; }

        public long FailedCalls { get; set; }

        /// <summary>The calls that had the wrong number of arguments, or were not allowed in their connection's state.</summary>
        public long RejectedCalls { get; set; }

        /// <summary>The total time until the replies were ready.</summary>
        public TimeSpan Duration { get; set; }
    }
}
