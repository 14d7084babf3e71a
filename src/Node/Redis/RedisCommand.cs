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
}

/// <summary>The indexes of a command's keys. A negative last index counts from the end.</summary>
internal readonly record struct KeyPositions(int First, int Last, int Step = 1);

/// <summary>A command that the server supports.</summary>
/// <param name="Name">The name in lowercase.</param>
/// <param name="Arity">The number of arguments, including the name. A negative number is a minimum.</param>
/// <param name="Traits">When the command may run.</param>
internal abstract record RedisCommand(string Name, int Arity, CommandTraits Traits)
{
    /// <summary>The default if the command has no keys at fixed positions.</summary>
    public KeyPositions Keys { get; init; }

    public bool MayWrite => (Traits & CommandTraits.Write) != 0;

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
