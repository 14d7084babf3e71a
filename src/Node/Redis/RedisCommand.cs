namespace AkkaKv.Node;

/// <summary>When a command may run, and how it is ordered in a pipeline.</summary>
[Flags]
internal enum CommandTraits
{
    None = 0,

    /// <summary>May change data.</summary>
    Write = 1,

    /// <summary>Allowed before the client has logged in.</summary>
    BeforeLogin = 2,

    /// <summary>Allowed on a RESP2 connection that has subscriptions.</summary>
    WhileSubscribed = 4,

    /// <summary>Runs at once inside <c>MULTI</c> instead of being queued.</summary>
    ControlsTransaction = 8,

    /// <summary>
    /// May run while other commands of its connection do. Its handler must queue for all of its keys before it first yields, which keeps
    /// the order on each key.
    /// </summary>
    Concurrent = 16,

    /// <summary>Waits for all earlier commands except those with this trait. Later concurrent commands do not wait for it.</summary>
    Pipelined = 32,

    /// <summary>Allowed before the node has a ring.</summary>
    WhileLoading = 64,

    /// <summary>May use keys besides those that its <see cref="KeyPositions"/> name in the selected database.</summary>
    UsesOtherKeys = 128,

    /// <summary>A <see cref="SessionCommand"/> that reads or changes keys, as all other kinds of command do.</summary>
    UsesDatabase = 256,
}

/// <summary>The indexes of a command's keys. A negative last index counts from the end.</summary>
internal readonly record struct KeyPositions(int First, int Last, int Step = 1)
{
    /// <summary>The index of a number after which that many further keys follow; 0 for none.</summary>
    public int CountAt { get; init; }

    /// <summary>Finds keys whose positions depend on other arguments.</summary>
    public Func<CommandArguments, KeyPositions>? Find { get; init; }

    public bool AreMovable => CountAt > 0 || Find is not null;

    public static KeyPositions Counted(int countAt, int step = 0) => new(0, 0, step) { CountAt = countAt };

    /// <summary>The number at <see cref="CountAt"/>; null if it is invalid.</summary>
    public int? CountIn(CommandArguments arguments) =>
        arguments.TryGetInteger(CountAt, out var count) && count >= 0 && count <= (arguments.Count - CountAt - 1) / Math.Max(1, Step)
            ? (int)count
            : null;

    /// <summary>The indexes of the keys in a command that has a valid arity.</summary>
    public IEnumerable<int> IndexesIn(CommandArguments arguments)
    {
        var (first, last, step) = Find?.Invoke(arguments) ?? this;
        last = last < 0 ? arguments.Count + last : Math.Min(last, arguments.Count - 1);
        for (var index = first; index > 0 && index <= last; index += step) yield return index;
        var count = CountAt == 0 ? 0 : CountIn(arguments);
        for (var i = 0; i < count; i++) yield return CountAt + 1 + (i * Math.Max(1, Step));
    }
}

/// <summary>A command that the server supports.</summary>
/// <param name="Name">The name in lowercase.</param>
/// <param name="Arity">The number of arguments, including the name. A negative number is a minimum.</param>
/// <param name="Traits">When the command may run.</param>
internal abstract record RedisCommand(string Name, int Arity, CommandTraits Traits)
{
    /// <summary>The default if the command has no keys.</summary>
    public virtual KeyPositions Keys { get; init; }

    public bool MayWrite => (Traits & CommandTraits.Write) != 0;

    public bool UsesDatabase => this is not SessionCommand || (Traits & CommandTraits.UsesDatabase) != 0;

    public bool AcceptsCount(int count) => Arity < 0 ? count >= -Arity : count == Arity;
}

/// <summary>A command that is a function of one key's state. It can run on any thread and on any node.</summary>
internal sealed record KeyCommand : RedisCommand
{
    public KeyCommand(string name, int arity, CommandTraits traits, Func<KeyState, CommandArguments, RespValue> apply, int keyIndex = 1)
        : base(name, arity, traits | CommandTraits.Concurrent) => (Apply, Keys) = (apply, new KeyPositions(keyIndex, keyIndex));

    /// <summary>Runs the command. The caller has checked the arity. If the reply is an error, the state is unchanged.</summary>
    public Func<KeyState, CommandArguments, RespValue> Apply { get; }
}

/// <summary>A command that needs its connection or the cluster. It starts and continues on the connection's event loop.</summary>
internal sealed record SessionCommand(
    string Name, int Arity, CommandTraits Traits, Func<RedisSession, CommandArguments, ValueTask<RespValue>> Run)
    : RedisCommand(Name, Arity, Traits);
