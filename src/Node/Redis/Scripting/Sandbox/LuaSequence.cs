using Lua;

namespace AkkaKv.Node;

/// <summary>Reads the numbered items of a table argument, without converting all of a <see cref="LazyTable"/>.</summary>
internal readonly struct LuaSequence
{
    private readonly LazyTable? _lazy;
    private readonly LuaTable _table;

    public LuaSequence(LuaCall call, int argument)
    {
        _lazy = LazyTable.Of(call[argument]);
        _table = _lazy is null ? call.Table(argument) : call[argument].Read<LuaTable>();
    }

    public long Length => _lazy?.Count ?? LuaTables.Length(_table);

    public LuaValue this[double index] => _lazy is null ? LuaTables.Get(_table, index) : _lazy.Get(index);
}
