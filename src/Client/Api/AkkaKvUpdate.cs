namespace AkkaKv;

/// <summary>The choices of an update function, which must return the result of one of these methods.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed class AkkaKvUpdate<T>
{
    private readonly T? _current;

    internal AkkaKvUpdate(bool exists, T? current) => (Exists, _current) = (exists, current);

    /// <summary>True if the key has a value. This distinguishes a missing key from a stored default, such as 0.</summary>
    public bool Exists { get; }

    /// <summary>Stores a value.</summary>
    public AkkaKvUpdateResult<T> Put(T value) => new(AkkaKvUpdateAction.Put, value);

    /// <summary>Deletes the key, if it exists.</summary>
    public AkkaKvUpdateResult<T> Delete() => new(AkkaKvUpdateAction.Delete, default);

    /// <summary>Leaves the key unchanged.</summary>
    public AkkaKvUpdateResult<T> Abort() => new(AkkaKvUpdateAction.Abort, _current);
}

/// <summary>What an update did.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed class AkkaKvUpdateResult<T>
{
    internal AkkaKvUpdateResult(AkkaKvUpdateAction action, T? value) => (Action, Value) = (action, value);

    /// <summary>The choice that the update function made in its last run.</summary>
    public AkkaKvUpdateAction Action { get; }

    /// <summary>The key's value after the update, or the default if it has none.</summary>
    public T? Value { get; }
}

/// <summary>The choice of an update function.</summary>
public enum AkkaKvUpdateAction
{
    /// <summary>Leave the key unchanged.</summary>
    Abort,

    /// <summary>Store a value.</summary>
    Put,

    /// <summary>Delete the key.</summary>
    Delete,
}
