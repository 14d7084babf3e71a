using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Copies of the keys that one command uses in a transaction. A command that fails therefore changes none of them.</summary>
internal sealed class KeySet(IKeyScope scope)
{
    private readonly Dictionary<ReadOnlyMemory<byte>, KeyState> _copies = new(KeyComparer.Instance);

    public RedisSession Session => scope.Session;

    public KeyState Read(ReadOnlyMemory<byte> name) => Open(name, KeyAccess.Read);

    public KeyState Update(ReadOnlyMemory<byte> name) => Open(name, KeyAccess.Update);

    public void Commit()
    {
        foreach (var (name, copy) in _copies)
        {
            if (copy.IsChanged) Visit(name, KeyAccess.Update, copy.CopyTo);
        }
    }

    private KeyState Open(ReadOnlyMemory<byte> name, KeyAccess access)
    {
        if (!_copies.ContainsKey(name)) Visit(name, access, key => _copies[name] = key.Copy());
        return _copies[name];
    }

    private void Visit(ReadOnlyMemory<byte> name, KeyAccess access, Action<KeyState> action)
    {
        var reply = ((KeyTransaction)scope).Run(scope.Database, name.Span, access, (key, _) =>
        {
            action(key);
            return RespValue.Ok;
        }, default);
        if (reply.IsError) throw new CommandException(reply);
    }
}
