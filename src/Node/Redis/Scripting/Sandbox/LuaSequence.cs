using Lua;

namespace AkkaKv.Node;

/// <summary>Reads the numbered items of a table argument, without converting all of a <see cref="LazyArguments"/>.</summary>
internal readonly struct LuaSequence
{
    private readonly LazyArguments? _lazy;
    private readonly LuaTable _table;

    public LuaSequence(LuaCall call, int argument)
    {
        _lazy = LazyArguments.Of(call[argument]);
        _table = _lazy?.Table ?? call.Table(argument);
    }

    public long Length => _lazy?.Count ?? LuaTables.Length(_table);

    public LuaValue this[double index] => _lazy is null ? LuaTables.Get(_table, index) : _lazy.Get(index);
}
