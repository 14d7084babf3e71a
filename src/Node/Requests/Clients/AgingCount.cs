namespace AkkaKv.Node;

/// <summary>A part of a tenant's window. The default holds nothing.</summary>
internal readonly record struct Permit(AgingCount? Count, int Generation, int Cost);

/// <summary>The cost of the permits that were taken in the last two generations, and have not been returned. Thread-safe.</summary>
internal sealed class AgingCount
{
    private const int Slots = 4;

    private readonly int[] _costs = new int[Slots];
    private volatile int _generation;

    public int Value => Volatile.Read(ref SlotOf(_generation)) + Volatile.Read(ref SlotOf(_generation - 1));

    public Permit Take(int cost)
    {
        var generation = _generation;
        Interlocked.Add(ref SlotOf(generation), cost);
        return new Permit(this, generation, cost);
    }

    public void Return(Permit permit)
    {
        if (_generation - permit.Generation <= 1) Interlocked.Add(ref SlotOf(permit.Generation), -permit.Cost);
    }

    /// <summary>Begins a generation, and returns its number. Only one thread may call it at a time.</summary>
    public int Age()
    {
        Volatile.Write(ref SlotOf(_generation + 1), 0);
        return ++_generation;
    }

    private ref int SlotOf(int generation) => ref _costs[generation & (Slots - 1)];
}
